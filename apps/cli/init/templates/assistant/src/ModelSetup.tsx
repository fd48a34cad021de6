import { useEffect, useState } from "react";

/** Tells the developer how to connect a model. It shows nothing once one is configured. */
export function ModelSetup() {
  const [isMissing, setIsMissing] = useState(false);
  useEffect(() => {
    fetch("/api/assistant/model")
      .then((response) => response.json())
      .then(({ isConfigured }) => setIsMissing(!isConfigured), console.warn);
  }, []);
  if (!isMissing) return null;

  return (
    <details className="note setup" open>
      <summary>The assistant has no language model yet</summary>
      <p>
        Add the settings for any OpenAI-compatible API to <code>.dev.vars</code> and restart the app. For Ollama, run{" "}
        <code>ollama pull llama3.2</code> and add:
      </p>
      <pre>{"MODEL_URL=http://127.0.0.1:11434/v1\nMODEL_NAME=llama3.2"}</pre>
      <p>
        <code>README.md</code> has the settings for llama.cpp and Workers AI, and for a deployed app.
      </p>
    </details>
  );
}
