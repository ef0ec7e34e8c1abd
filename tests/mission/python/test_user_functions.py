"""S0-49: A scalar and an aggregate user function, from a shared library"""

import subprocess

from lib.harness import ROOT, assert_becomes
from transcript import PATIENCE, follow, sql_server


def test_user_functions(node):
    (extensions := node.folder / "extensions").mkdir()
    subprocess.run(
        ["cc", "-shared", "-fPIC", f"-I{ROOT}/include", ROOT / "docs/examples/sql_functions.c", "-o", extensions / "example.so"],
        check=True,
    )
    with sql_server(node, "functions", f"ksql.extension.dir={extensions}") as server:
        follow(node, "data/widgets.sql", server.sql)
        server.sql.run("""CREATE TABLE heat AS SELECT sensor_id, REPEAT('*', CAST(COUNT(*) AS INT)),
                          WEIGHTED_AVG(temp_celcius, widget_weight_g) FROM widgets GROUP BY sensor_id;""")
        assert_becomes(
            lambda: server.sql.table("SELECT * FROM heat WHERE sensor_id='aa-101';"),
            [["aa-101", "**", (23 * 100 + 26 * 150) / 250]],
            "REPEAT and WEIGHTED_AVG",
            seconds=PATIENCE,
        )
