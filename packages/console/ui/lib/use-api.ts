// Loads a resource for a component and keeps it fresh.

import { useEffect, useState } from 'preact/hooks'
import { asError, request, revision } from './api.ts'
import { useStore } from './store.ts'

export interface Resource<T> {
  /** The last successful response. It is kept during a reload and after an error. */
  readonly data: T | undefined
  readonly error: Error | undefined
  /** True until the response for the current URL arrives. Background refreshes do not count. */
  readonly isLoading: boolean
  readonly reload: () => void
}

export const defaultRefreshMs = 5_000

/** For a resource that takes several requests. */
export interface Continuation<T> {
  /** The URL of the next part, or undefined if `loaded` is all that is wanted. */
  readonly next: (loaded: T) => string | undefined
  readonly merge: (loaded: T, part: T) => T
}

/**
 * Loads `url`. Reloads it `refreshMs` after each response while the browser tab is visible, and
 * also after each change made through the console. If `refreshMs` is 0, `url` is loaded only once.
 * With `more`, the first load shows each part as it arrives, and a refresh only the whole.
 * Nothing is loaded while `url` is undefined.
 */
export function useApi<T>(
  url: string | undefined,
  refreshMs = defaultRefreshMs,
  more?: Continuation<T>,
): Resource<T> {
  const [state, setState] = useState<{ url?: string; data?: T | undefined; error?: Error }>({})
  const [attempt, setAttempt] = useState(0)
  const changes = useStore(revision)
  useEffect(() => {
    if (url === undefined) return
    const controller = new AbortController()
    const { signal } = controller
    let timer: number | undefined
    // What a change sets off takes a while, so even a rare refresh starts at the default interval.
    let waitMs = changes > 0 ? defaultRefreshMs : refreshMs
    const load = async (): Promise<void> => {
      try {
        let data: T = await request<T>('GET', url, { signal })
        for (let next = more?.next(data); more && next !== undefined; next = more.next(data)) {
          if (timer === undefined && !signal.aborted) setState({ url, data })
          data = more.merge(data, await request<T>('GET', next, { signal }))
        }
        if (!signal.aborted) setState({ url, data })
      } catch (caught) {
        if (signal.aborted) return
        // Drop data from a previous URL, which would be mistaken for this URL's response.
        const error = asError(caught)
        setState(last => ({ url, data: last.url === url ? last.data : undefined, error }))
      }
      waitMs = Math.min(waitMs, refreshMs)
      if (waitMs > 0 && !signal.aborted) timer = setTimeout(loadWhenVisible, waitMs)
      waitMs *= 2
    }
    const loadWhenVisible = (): void => {
      if (!document.hidden) void load()
      else document.addEventListener('visibilitychange', loadWhenVisible, { once: true, signal })
    }
    void load()
    return () => {
      controller.abort()
      clearTimeout(timer)
    }
  }, [url, refreshMs, attempt, refreshMs > 0 ? changes : 0])
  const reload = (): void => {
    setState(({ data }) => ({ data }))
    setAttempt(last => last + 1)
  }
  return { data: state.data, error: state.error, isLoading: state.url !== url, reload }
}
