// Environment variables, of which a blank one counts as unset.

export interface Variables {
  get(name: string): string | undefined
}

export function variablesIn(env: Readonly<Record<string, string | undefined>>): Variables {
  return { get: name => env[name]?.trim() || undefined }
}
