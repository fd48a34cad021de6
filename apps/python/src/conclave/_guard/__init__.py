"""The guard on a tool. Start with `call.py`. Only `saver.py` and `siblings.py` know a framework, LangGraph."""
