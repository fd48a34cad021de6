"""Runs the named agents of apps/python/tests/hosts.py against a real Worker, for release/python.test.mjs.

Each agent asks, and prints its key. After the decision it resumes and asks again, and then it gets a new message.
"""

import sys

from conclave import Conclave
from hosts import open_shop

conclave = Conclave()


def statuses():
    return {row.key: row.status for row in conclave.list_approvals()}


def key_asked_by(step):
    before = statuses()
    step()
    [key] = statuses().keys() - before.keys()
    return key


paused = []
for host in sys.argv[1:]:
    shop = open_shop(host, conclave)
    shop.turns = [[{"euros": "80"}]] * 2
    print(key := key_asked_by(shop.start))
    paused.append((host, shop, key))

for host, shop, key in paused:
    # This waits for the decision. It would be a conflict if the guard had asked for anything else.
    asked = {"text": "Buy?", "input": {"euros": 80, "account": "company"}, "editable": {"euros": {}}}
    conclave.request_approval("user:dana@example.org", key=key, **asked)
    second = key_asked_by(shop.resume)
    shop.move_on()
    print(host, shop.paid, statuses()[second])
