"""Fixtures for tests that run under `klamm test`."""

import http.client
import json
import os
from urllib.parse import urlsplit

import pytest


def call(method, path, **body):
    """Sends a request to the control API, and fails the test if it is refused."""
    connection = http.client.HTTPConnection(urlsplit(os.environ["KLAMM_CONTROL_URL"]).netloc)
    try:
        headers = {"Authorization": f"Bearer {os.environ['KLAMM_CONTROL_TOKEN']}"}
        connection.request(method, f"/v1{path}", json.dumps(body) if body else None, headers)
        response = connection.getresponse()
        result = json.load(response)
    finally:
        connection.close()
    if response.status != 200:
        pytest.fail(f"{method} {path}: {result['error']['message']}")
    return result


@pytest.fixture
def klamm():
    """The control API. After the test, the cluster goes back to its seeded state."""
    if "KLAMM_CONTROL_URL" not in os.environ:
        pytest.exit("run these tests with: klamm test --topic orders -- pytest", returncode=2)
    yield call
    call("POST", "/reset")
