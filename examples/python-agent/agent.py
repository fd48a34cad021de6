"""An agent that reverses text. Send it "reverse" followed by some text.

The arguments are the command that starts the MCP server:

    pip install mcp
    python python-agent/agent.py conclave-agent mcp --url http://127.0.0.1:8787 --name mirror
"""

import asyncio
import os
import sys

from mcp import Client, StdioServerParameters


async def main(command, *args):
    async with Client(StdioServerParameters(command=command, args=list(args), env=dict(os.environ))) as client:

        async def call(tool, **arguments):
            result = await client.call_tool(tool, arguments)
            if result.is_error:
                raise RuntimeError(result.content[0].text)
            return result.structured_content

        tools = [tool.name for tool in (await client.list_tools()).tools]
        print((await call("status"))["agent"], "is waiting for messages. Its tools:", *tools, flush=True)
        while True:
            for message in (await call("receive", wait_seconds=50))["messages"]:
                word, _, text = message["text"].partition(" ")
                if word == "reverse" and text:
                    await call("send", to=message["address"], text=text[::-1])
                # Acknowledge last, because an unacknowledged message is redelivered after a crash.
                await call("acknowledge", ids=[message["id"]])


asyncio.run(main(*sys.argv[1:]))
