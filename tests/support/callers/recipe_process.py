"""One process of a recipe of apps/approvals/docs/python.md, for agents/python_recipes.test.mjs. It prints what it paid, and the model's answer.

    recipe_process.py MODULE FOLDER start CHAT PROMPT       runs until the pause, and then waits to be killed
    recipe_process.py MODULE FOLDER callback HEADERS BODY   resumes the chat that a callback names
"""

import json
import sys
from importlib import import_module
from pathlib import Path

from conclave import Conclave

module, folder, step, *words = sys.argv[1:]
conclave = Conclave()
shop = import_module(module).Shop(conclave, Path(folder))
if step == "start":
    answer = shop.run(*words)
else:
    headers, body = words
    answer = shop.run(conclave.read_callback(json.loads(headers), body.encode()).state)
print(json.dumps({"paid": shop.paid, "answer": answer}), flush=True)
if step == "start":
    sys.stdin.read()
