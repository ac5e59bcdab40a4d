// A short message in a corner of the page that reports the result of an action.

import { useEffect } from 'preact/hooks'
import { Store, useStore } from '../lib/store.ts'
import { Icon } from './icon.tsx'
import { Plain } from './text.tsx'

const shownMs = 6_000

const current = new Store<{ text: string; icon: 'check' | 'bad' } | undefined>(undefined)

export function showToast(text: string, icon: 'check' | 'bad' = 'check'): void {
  current.set({ text, icon })
}

export function ToastHost() {
  const toast = useStore(current)
  useEffect(() => {
    if (toast === undefined) return undefined
    const timer = setTimeout(() => current.set(undefined), shownMs)
    return () => clearTimeout(timer)
  }, [toast])
  return (
    <div class="toasts" role="status">
      {toast && (
        <p class="toast">
          <Icon name={toast.icon} />
          <Plain text={toast.text} />
        </p>
      )}
    </div>
  )
}
