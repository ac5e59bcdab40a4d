// Components that show a notice, or a placeholder for data that is still loading, is empty or
// failed to load.

import type { ComponentChildren } from 'preact'
import { ApiError } from '../lib/api.ts'
import type { Resource } from '../lib/use-api.ts'
import { Button } from './button.tsx'
import { Icon, type IconName } from './icon.tsx'
import { Plain } from './text.tsx'

interface NoticeProps {
  tone: 'good' | 'info' | 'warn' | 'bad'
  icon?: IconName
  action?: ComponentChildren
  children: ComponentChildren
}

export function Notice({ tone, icon = tone, action, children }: NoticeProps) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={icon} />
      <div>{children}</div>
      {action}
    </div>
  )
}

/** A warning from the cluster or the console's server. */
export function Warning({ text }: { text: string }) {
  return (
    <Notice tone="warn">
      <Plain text={text} maxLength={1_000} />
    </Notice>
  )
}

const advice: readonly (readonly [code: RegExp, text: string])[] = [
  [/^(UNREACHABLE|CLOSED|HTTP_)/, 'Check that the console is still running, then try again.'],
  [/AUTHORIZATION_FAILED$/, 'Ask an administrator for the ACL, or log in as another user.'],
  [
    /NOT_FOUND$|^UNKNOWN_TOPIC/,
    'It may have been deleted. Check the name, or go back to the list.',
  ],
  [/TIMED_OUT|TIMEOUT|NOT_AVAILABLE/, "Check the cluster's health on the overview page."],
]

interface ErrorProps {
  error: Error
  /** Whether older data is shown below the error. */
  isStale?: boolean
  onRetry?: () => void
}

export function ErrorNotice({ error, isStale = false, onRetry }: ErrorProps) {
  const code = error instanceof ApiError ? error.code : undefined
  const retry = onRetry && (
    <Button look="compact" onClick={onRetry}>
      Try again
    </Button>
  )
  return (
    <Notice tone="bad" action={retry}>
      <p>
        <Plain text={error.message} maxLength={2_000} />
      </p>
      <p class="muted small">
        {advice.find(([pattern]) => pattern.test(code ?? ''))?.[1]}{' '}
        {isStale && 'The data below is from the last successful request. '}
        {code !== undefined && !error.message.includes(code) && <code>{code}</code>}
      </p>
    </Notice>
  )
}

export function Empty({ title, children }: { title: string; children: ComponentChildren }) {
  return (
    <div class="empty">
      <h3>{title}</h3>
      <p>{children}</p>
    </div>
  )
}

export function Loading() {
  return (
    <div class="loading" role="status">
      <span class="visually-hidden">Loading</span>
      <i />
      <i />
      <i />
    </div>
  )
}

interface LoadedProps<T> {
  from: Resource<T>
  children: (data: T) => ComponentChildren
}

export function Loaded<T>({ from: { data, error, reload }, children }: LoadedProps<T>) {
  return (
    <>
      {error && <ErrorNotice error={error} isStale={data !== undefined} onRetry={reload} />}
      {data === undefined ? !error && <Loading /> : children(data)}
    </>
  )
}
