export async function logOut() {
  const response = await fetch("/api/logout", { method: "POST" });
  if (!response.ok) throw new Error("You could not be signed out.");
}

export const reload = () => location.replace("/");
