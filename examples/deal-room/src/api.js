const PROBLEMS = { 400: "Check what you have entered.", 404: "There is no such deal. It may have been deleted." };

/** Calls one of the Worker's routes and returns its JSON or file. Throws an error with a user-facing message. */
export async function api(method, path, body) {
  const response = await fetch(`/api/${path}`, { method, body: body && JSON.stringify(body) });
  if (!response.ok) throw new Error(PROBLEMS[response.status] ?? `The request failed with status ${response.status}.`);
  return response.headers.get("content-type") === "application/json" ? response.json() : response.blob();
}

export const timeText = (ms) => new Date(ms).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "long" });
