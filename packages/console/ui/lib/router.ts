// Connects the route to the browser's location and history.

import { parseRoute, type Query, type Route, withQuery } from './route.ts'
import { Store, useStore } from './store.ts'

const current = new Store(parseRoute(location.hash))

addEventListener('hashchange', () => current.set(parseRoute(location.hash)))

export function useRoute(): Route {
  return useStore(current)
}

export function navigate(url: string): void {
  location.hash = url
}

/**
 * Changes query parameters without adding a history entry, for example while the user types a
 * search.
 */
export function setQuery(changes: Query): void {
  history.replaceState(null, '', withQuery(current.value, changes))
  current.set(parseRoute(location.hash))
}
