"""The checker of receipts. It does no I/O. Start at `check.py`.

It follows `apps/approvals/docs/receipt-format.md`, and shares no code with the JavaScript checker. Keep it so:
if that page lacks a fact, add the fact to the page.
"""
