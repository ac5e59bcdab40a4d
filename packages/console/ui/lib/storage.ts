// The browser's storage for this origin.

/** Undefined if the browser blocks site data. */
export function storage(): Storage | undefined {
  try {
    return localStorage
  } catch {
    return undefined
  }
}
