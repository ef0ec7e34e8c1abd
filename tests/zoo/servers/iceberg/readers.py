"""pyiceberg and DuckDB, in a process of their own, because other tests load another DuckDB. A line of JSON in, a line out."""

import base64
import datetime
import decimal
import json
import pathlib
import sys
import traceback

import duckdb
import pyarrow.parquet
from pyiceberg.catalog.rest import RestCatalog
from pyiceberg.table import StaticTable

EPOCH = datetime.datetime(1970, 1, 1)
DUCK = duckdb.connect(config={"autoinstall_known_extensions": False, "threads": 1})
for extension in ("avro", "httpfs", "iceberg"):
    (library,) = pathlib.Path(duckdb.__file__).parent.parent.glob(f"duckdb_extension_{extension}/**/*.duckdb_extension")
    DUCK.load_extension(str(library))
DUCK.sql("SET TimeZone = 'UTC'")


def plain(value):
    """Dates are days, times are microseconds, decimals are text, and bytes are base64."""
    if isinstance(value, datetime.time):
        value = datetime.datetime.combine(EPOCH, value)
    if isinstance(value, datetime.datetime):
        return (value.replace(tzinfo=None) - EPOCH) // datetime.timedelta(microseconds=1)
    if isinstance(value, datetime.date):
        return (value - EPOCH.date()).days
    if isinstance(value, decimal.Decimal):
        return f"{value:f}"
    return base64.b64encode(value).decode() if isinstance(value, bytes) else str(value)


def read(reader, metadata, io, where, snapshot):
    condition = f"{where[0]} {where[1]} {where[2]!r}" if where else "true"
    if reader == "pyiceberg":
        rows = StaticTable.from_metadata(metadata, io).scan(condition, snapshot_id=snapshot).to_arrow()
    else:
        if io:
            DUCK.sql(f"""CREATE OR REPLACE SECRET store (TYPE s3, KEY_ID '{io["s3.access-key-id"]}', USE_SSL false,
                SECRET '{io["s3.secret-access-key"]}', ENDPOINT '{io["s3.endpoint"].removeprefix("http://")}', URL_STYLE 'path')""")
        at = f", snapshot_from_id = {snapshot}" if snapshot else ""
        rows = DUCK.sql(f"SELECT * FROM iceberg_scan('{metadata}'{at}) WHERE {condition}").to_arrow_table()
    return rows.to_pylist(maps_as_pydicts="strict")


def rewrite(catalog, table, file, options):
    """Replaces all files by one without field ids, which pyarrow writes with these options, or DuckDB if they are text."""
    table = RestCatalog("lake", uri=catalog).load_table(table)
    rows = table.scan().to_arrow().sort_by([("n", "descending")])
    rows = rows.cast(pyarrow.schema([field.remove_metadata() for field in rows.schema]))
    if isinstance(options, str):
        DUCK.register("found", rows).sql(f"COPY found TO '{file}' ({options})")
    else:
        pyarrow.parquet.write_table(rows, file, store_decimal_as_integer=True, **options)
    with table.transaction() as change:
        change.delete("true")
        change.add_files([file])


def delete(catalog, table, where):
    RestCatalog("lake", uri=catalog).load_table(table).delete(where)


for line in sys.stdin:
    name, arguments = json.loads(line)
    try:
        print(
            json.dumps([None, {"read": read, "rewrite": rewrite, "delete": delete}[name](**arguments)], default=plain), flush=True
        )
    except Exception:
        print(json.dumps([traceback.format_exc(), None]), flush=True)
