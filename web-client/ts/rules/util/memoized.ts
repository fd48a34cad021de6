/** Memoises `compute` by object identity. Each result is cached for as long as its key object is alive. */
export function memoized<Key extends object, Result extends object | number | string>(
  compute: (key: Key) => Result,
): (key: Key) => Result {
  const results = new WeakMap<Key, Result>();
  return (key) => {
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute(key);
    results.set(key, result);
    return result;
  };
}
