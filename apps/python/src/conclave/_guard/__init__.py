"""The guard on a tool. Start with `call.py`. Only `run.py`, `saver.py` and `siblings.py` know LangGraph."""
