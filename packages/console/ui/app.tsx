// The shell around every page: loads the session, and renders the navigation and the screen that
// the URL selects.

import type { ComponentChildren } from 'preact'
import { useEffect, useErrorBoundary, useLayoutEffect, useRef, useState } from 'preact/hooks'
import type { Session } from '../src/api/session.ts'
import { Button } from './components/button.tsx'
import { DialogHost } from './components/dialog.tsx'
import { Icon } from './components/icon.tsx'
import { EmptyCard, PageHeader } from './components/layout.tsx'
import { ErrorNotice, Loading, Notice } from './components/states.tsx'
import { Plain } from './components/text.tsx'
import { showToast, ToastHost } from './components/toast.tsx'
import { LimitedViewNotice } from './components/visibility.tsx'
import {
  apiUrl,
  asError,
  iconUrl,
  isPathSegment,
  loadSession,
  request,
  session,
} from './lib/api.ts'
import { href } from './lib/route.ts'
import { useRoute } from './lib/router.ts'
import { useStore } from './lib/store.ts'
import { theme, toggleTheme } from './lib/theme.ts'
import { BrokerScreen } from './screens/broker.tsx'
import { FaultsScreen } from './screens/faults.tsx'
import { GroupScreen } from './screens/groups/group.tsx'
import { GroupsScreen } from './screens/groups/groups.tsx'
import { LoginScreen } from './screens/login.tsx'
import { OperationsScreen } from './screens/operations/operations.tsx'
import { ClusterScreen, hasOnlyQueues, OverviewScreen } from './screens/overview.tsx'
import { JobScreen } from './screens/queues/job.tsx'
import { QueueScreen } from './screens/queues/queue.tsx'
import { QueuesScreen } from './screens/queues/queues.tsx'
import { SchemasScreen } from './screens/schemas/schemas.tsx'
import { SubjectScreen } from './screens/schemas/subject.tsx'
import { SecurityScreen } from './screens/security/security.tsx'
import { TopicScreen } from './screens/topics/topic.tsx'
import { TopicsScreen } from './screens/topics/topics.tsx'

const sections = [
  { id: 'overview', label: 'Overview', Screen: OverviewScreen },
  { id: 'topics', label: 'Topics', Screen: TopicsScreen },
  { id: 'groups', label: 'Groups', Screen: GroupsScreen },
  { id: 'queues', label: 'Queues', Screen: QueuesScreen },
  { id: 'cluster', label: 'Cluster', Screen: ClusterScreen },
  { id: 'schemas', label: 'Schemas', Screen: SchemasScreen },
  { id: 'operations', label: 'Operations', Screen: OperationsScreen },
  { id: 'security', label: 'Users and ACLs', Screen: SecurityScreen },
  { id: 'faults', label: 'Faults', Screen: FaultsScreen },
] as const

export function App() {
  const current = useStore(session)
  const [error, setError] = useState<Error | undefined>(undefined)
  const load = (): void => {
    loadSession().catch(setError)
  }
  useEffect(load, [])
  if (current === undefined) {
    return (
      <div class="centered">
        {error ? <ErrorNotice error={error} onRetry={load} /> : <Loading />}
      </div>
    )
  }
  if (current.needs !== null) return <LoginScreen key={current.needs} needs={current.needs} />
  return <Shell session={current} />
}

function Shell({ session }: { session: Session }) {
  const { path } = useRoute()
  const page = href(path)
  const main = useRef<HTMLElement>(null)
  const shownPage = useRef(page)
  // On navigation, move the focus and scroll position to the top, as a full page load would.
  useLayoutEffect(() => {
    if (shownPage.current === page) return
    shownPage.current = page
    main.current?.focus({ preventScroll: true })
    scrollTo(0, 0)
  }, [page])
  useEffect(() => {
    addEventListener('keydown', focusSearch)
    return () => removeEventListener('keydown', focusSearch)
  }, [])
  return (
    <div class="shell">
      <Button look="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </Button>
      <Sidebar session={session} section={sectionOf(path[0])} />
      <main ref={main} tabIndex={-1}>
        <div class="page">
          {session.isReadOnly && (
            <Notice tone="info" icon="lock">
              <strong>Read-only.</strong> This console was started in read-only mode, so changes are
              disabled.
            </Notice>
          )}
          <LimitedViewNotice />
          <CrashBoundary key={page}>
            <Screen path={path} />
          </CrashBoundary>
        </div>
      </main>
      <DialogHost />
      <ToastHost />
    </div>
  )
}

/** The overview is also the list of brokers. */
function sectionOf(id = 'overview'): string {
  return id === 'brokers' ? 'overview' : id
}

function Screen({ path: [id = 'overview', name, ...rest] }: { path: readonly string[] }) {
  const section = sections.find(each => each.id === sectionOf(id))
  if (section !== undefined && name === undefined) return <section.Screen />
  if (name !== undefined && rest.length === 0) {
    if (id === 'groups') return <GroupScreen groupId={name} />
    // Validate the name, because it is inserted into API URLs. A name such as `..` would send the
    // request to a different route.
    if (id === 'topics' && isPathSegment(name)) return <TopicScreen topic={name} />
    if (id === 'schemas') return <SubjectScreen subject={name} />
    if (id === 'brokers' && /^\d+$/.test(name)) return <BrokerScreen id={name} />
    if (id === 'queues') return <QueueScreen name={name} />
  }
  const [kind, jobId, ...more] = rest
  if (id === 'queues' && name && kind === 'jobs' && jobId && more.length === 0) {
    return <JobScreen queue={name} id={jobId} />
  }
  return (
    <>
      <PageHeader title="Page not found" />
      <EmptyCard title="This address is not a page of the console">
        Check the link, or go to the <a href={href([])}>overview</a>.
      </EmptyCard>
    </>
  )
}

/** Keeps the navigation usable if a screen throws while rendering. */
function CrashBoundary({ children }: { children: ComponentChildren }) {
  const [caught, retry] = useErrorBoundary(error => console.error(error))
  if (caught === undefined) return <>{children}</>
  const error = new Error(`This page could not be shown: ${asError(caught).message}`)
  return <ErrorNotice error={error} onRetry={retry} />
}

/** A user of only queues sees the other sections after opening Cluster. */
function menuOf(section: string, isOnlyQueues: boolean) {
  if (!isOnlyQueues) return sections.filter(({ id }) => id !== 'cluster')
  const first = sections.filter(({ id }) => ['overview', 'queues', 'cluster'].includes(id))
  if (section === 'overview' || section === 'queues') return first
  return [...new Set([...first, ...sections])]
}

function Sidebar({ session, section }: { session: Session; section: string }) {
  const otherTheme = useStore(theme) === 'dark' ? 'light' : 'dark'
  const shown = menuOf(section, useStore(hasOnlyQueues)).filter(
    ({ id }) => id !== 'faults' || session.canInjectFaults,
  )
  return (
    <aside class="sidebar">
      <p class="brand">
        <img src={iconUrl} alt="" width="26" height="26" />
        Klamm
      </p>
      <nav class="menu" aria-label="Main">
        {shown.map(({ id, label }) => (
          <a key={id} href={href([id])} aria-current={id === section ? 'page' : undefined}>
            <Icon name={id} />
            {label}
          </a>
        ))}
      </nav>
      <div class="sidebar-foot">
        {session.user !== null && (
          <>
            <p class="small muted">
              Logged in as <Plain text={session.user} maxLength={60} />
            </p>
            <Button look="quiet" icon="logout" onClick={logOut}>
              Log out
            </Button>
          </>
        )}
        <Button look="quiet" icon={otherTheme} onClick={toggleTheme}>
          {otherTheme === 'dark' ? 'Dark theme' : 'Light theme'}
        </Button>
      </div>
    </aside>
  )
}

function logOut(): void {
  request<Session>('DELETE', apiUrl('session')).then(
    loggedOut => session.set(loggedOut),
    caught => showToast(`Could not log out: ${asError(caught).message}`, 'bad'),
  )
}

function focusSearch(event: KeyboardEvent): void {
  if (event.key !== '/' || event.ctrlKey || event.metaKey) return
  if (event.target instanceof Element && event.target.closest('input, textarea, dialog')) return
  const search = document.querySelector<HTMLInputElement>('main input[type="search"]')
  if (search === null) return
  event.preventDefault()
  search.focus()
}
