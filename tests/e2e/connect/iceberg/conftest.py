"""The fixture `table`: a new name in the reference catalog, with its files in a folder, or in another `catalog`."""

import pytest

from lib.targets.iceberg import Gateway, Readers, ReferenceCatalog, SeaweedCatalog, Table
from lib.targets.object_stores import MinIO


@pytest.fixture(scope="module")
def in_folder(tmp_path_factory):
    with ReferenceCatalog(tmp_path_factory.mktemp("lake")) as catalog:
        yield catalog


@pytest.fixture(scope="module")
def on_minio(tmp_path_factory):
    with MinIO(folder := tmp_path_factory.mktemp("lake")) as store, ReferenceCatalog(folder, store) as catalog:
        yield catalog


@pytest.fixture(scope="module")
def on_seaweedfs(tmp_path_factory):
    with SeaweedCatalog(tmp_path_factory.mktemp("lake")) as catalog:
        yield catalog


@pytest.fixture(scope="module")
def readers(in_folder):
    with Readers(in_folder) as started:
        yield started


@pytest.fixture
def settings(request, settings, in_folder):
    """The worker may write into the catalog's folder."""
    return [f"{'connect.' * ('platform' in request.fixturenames)}allowed.paths={in_folder.folder}", *settings]


@pytest.fixture(scope="module")
def catalog(request):
    """An indirect parameter names one of the fixtures above."""
    return request.getfixturevalue(getattr(request, "param", "in_folder"))


@pytest.fixture
def table(catalog, readers):
    return Table(catalog, readers)


@pytest.fixture
def gateway(table):
    with Gateway(table.catalog) as started:
        yield started
