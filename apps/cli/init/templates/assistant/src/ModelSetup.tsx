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
        Add the settings for any OpenAI-compatible API to <code>.dev.vars</code> and restart the app. The model must
        support tool calls. For Ollama, add:
      </p>
      <pre>{"MODEL_URL=http://127.0.0.1:11434/v1\nMODEL_NAME=your-model"}</pre>
      <p>
        <code>README.md</code> explains how to choose a model, and has the settings for llama.cpp, Workers AI and a
        deployed app.
      </p>
    </details>
  );
}
