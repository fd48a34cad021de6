export async function userOf(request: Request): Promise<string | null> {
  return /\bsession=(\w+)/.exec(request.headers.get("cookie") ?? "")?.[1] ?? null;
}
