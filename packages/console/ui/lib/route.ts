// The console's URLs, such as `#/topics/orders?tab=configs`. The route is in the fragment, so the
// page works under any mount path, and the browser does not normalize a name such as `..`.

export interface Route {
  readonly path: readonly string[]
  readonly query: URLSearchParams
}

/** Parameters that are undefined, false or empty are omitted. */
export type Query = Readonly<Record<string, string | number | boolean | undefined>>

export function parseRoute(hash: string): Route {
  const [, path = '', query = ''] = /^#?\/?([^?]*)\??(.*)$/s.exec(hash) ?? []
  return { path: path === '' ? [] : path.split('/').map(decode), query: new URLSearchParams(query) }
}

export function href(path: readonly string[], query: Query = {}): string {
  const segments = path.map(segment => encodeURIComponent(segment.toWellFormed()))
  return `#/${segments.join('/')}${queryString(query)}`
}

/** The URL of `route` with some parameters changed. */
export function withQuery(route: Route, changes: Query): string {
  return href(route.path, { ...Object.fromEntries(route.query), ...changes })
}

/** Returns `?` followed by the parameters, or an empty string if there are none. */
export function queryString(query: Query): string {
  const parameters = new URLSearchParams()
  for (const [name, value] of Object.entries(query)) {
    if (value !== undefined && value !== false && value !== '') parameters.set(name, `${value}`)
  }
  return parameters.size === 0 ? '' : `?${parameters}`
}

/** The value of a parameter if it is one of `choices`, otherwise the first choice. */
export function choiceOf<const T extends string>(
  route: Route,
  name: string,
  choices: readonly [T, ...T[]],
): T {
  return choices.find(choice => choice === route.query.get(name)) ?? choices[0]
}

/** Tolerates a `%` that starts no valid escape, as in a mistyped or truncated URL. */
function decode(segment: string): string {
  try {
    return decodeURIComponent(segment)
  } catch {
    return segment
  }
}
