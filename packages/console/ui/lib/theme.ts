// The light or dark theme. The page follows the system's theme until the user switches it.

import { storage } from './storage.ts'
import { Store } from './store.ts'

type Theme = 'light' | 'dark'

const storageKey = 'klamm-theme'
const prefersDark = matchMedia('(prefers-color-scheme: dark)')
const systemTheme = (): Theme => (prefersDark.matches ? 'dark' : 'light')

export const theme = new Store<Theme>('light')

export function applyTheme(): void {
  const follow = (): void => {
    const stored = storage()?.getItem(storageKey)
    show(stored === 'light' || stored === 'dark' ? stored : systemTheme())
  }
  prefersDark.addEventListener('change', follow)
  follow()
}

export function toggleTheme(): void {
  const next = theme.value === 'dark' ? 'light' : 'dark'
  if (next === systemTheme()) storage()?.removeItem(storageKey)
  else storage()?.setItem(storageKey, next)
  show(next)
}

function show(next: Theme): void {
  document.documentElement.dataset.theme = next
  theme.set(next)
}
