import pytest
from fake_worker import FakeWorker


@pytest.fixture
def worker() -> FakeWorker:
    return FakeWorker()
