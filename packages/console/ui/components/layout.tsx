// The parts that pages are made of: header, cards, tabs, figures, badges and meters.

import { type ComponentChildren, Fragment } from 'preact'
import { useEffect } from 'preact/hooks'
import { percent } from '../lib/format.ts'
import { href, type Route } from '../lib/route.ts'
import { useRoute } from '../lib/router.ts'
import { visible } from '../lib/visible.ts'
import { Empty } from './states.tsx'
import type { Column } from './table.tsx'
import { Plain, TextLink } from './text.tsx'

export type Tone = 'good' | 'warn' | 'bad' | 'info' | 'neutral'

interface HeaderProps {
  title: string
  /** The label of the breadcrumb link to the list page that this page belongs to. */
  parent?: string
  /** A second breadcrumb link, to the page of the item that this page belongs to. */
  within?: string
  subtitle?: ComponentChildren
  /** The page's action buttons. */
  children?: ComponentChildren
}

export function PageHeader({ title, parent, within, subtitle, children }: HeaderProps) {
  const { path } = useRoute()
  useEffect(() => {
    document.title = `${visible(title, 80)} · Klamm`
  }, [title])
  return (
    <header class="page-header">
      <div>
        {parent !== undefined && (
          <p class="small muted">
            <a href={href(path.slice(0, 1))}>{parent}</a> /{' '}
            {within !== undefined && (
              <>
                <TextLink href={href(path.slice(0, 2))} text={within} maxLength={120} /> /
              </>
            )}
          </p>
        )}
        <h1>
          <Plain text={title} />
        </h1>
        {subtitle !== undefined && <p class="muted">{subtitle}</p>}
      </div>
      <div class="row">{children}</div>
    </header>
  )
}

interface CardProps {
  title?: string
  /** Shown opposite the title. */
  aside?: ComponentChildren
  /** Pads the content and spaces its parts, for anything but a table. */
  isPadded?: boolean
  children: ComponentChildren
}

export function Card({ title, aside, isPadded, children }: CardProps) {
  return (
    <section class="card" aria-label={title}>
      {title !== undefined && (
        <div class="card-header">
          <h2>{title}</h2>
          {aside}
        </div>
      )}
      {isPadded ? <div class="card-body stack">{children}</div> : children}
    </section>
  )
}

export function EmptyCard(props: { title: string; children: ComponentChildren }) {
  return (
    <Card>
      <Empty {...props} />
    </Card>
  )
}

/** Returns the tab that the URL selects, or the first tab by default. */
export function tabOf<T extends string>(route: Route, tabs: Readonly<Record<T, string>>): T {
  const names = Object.keys(tabs) as T[]
  return names.find(name => name === route.query.get('tab')) ?? (names[0] as T)
}

/** Renders tabs as links. Switching tabs clears the search text and page number. */
export function Tabs({ tabs }: { tabs: Readonly<Record<string, string>> }) {
  const route = useRoute()
  const current = tabOf(route, tabs)
  const explain = route.query.get('explain') ?? undefined
  return (
    <nav class="tabs" aria-label="Tabs">
      {Object.entries(tabs).map(([tab, label]) => (
        <a
          key={tab}
          href={href(route.path, { tab, explain })}
          aria-current={tab === current ? 'page' : undefined}
        >
          {label}
        </a>
      ))}
    </nav>
  )
}

export function Stats({ children }: { children: ComponentChildren }) {
  return <dl class="card stats">{children}</dl>
}

interface StatProps {
  label: string
  tone?: Tone | undefined
  children: ComponentChildren
}

export function Stat({ label, tone, children }: StatProps) {
  return (
    <div class="stat">
      <dt>{label}</dt>
      <dd class={tone && `toned ${tone}`}>{children}</dd>
    </div>
  )
}

export function Facts({ facts }: { facts: readonly (readonly [string, ComponentChildren])[] }) {
  return (
    <dl class="facts">
      {facts.map(([name, value]) => (
        <Fragment key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </Fragment>
      ))}
    </dl>
  )
}

export function Badge({ tone, children }: { tone: Tone; children: ComponentChildren }) {
  return <span class={`badge ${tone}`}>{children}</span>
}

export function Meter({ fraction, tone, label }: { fraction: number; tone: Tone; label: string }) {
  const width = percent(Math.min(1, Math.max(0, fraction)))
  return (
    <span class={`meter ${tone}`} role="img" aria-label={`${label}: ${width}`}>
      <i style={{ width }} />
    </span>
  )
}

/** A link to the page of a topic, group or queue. */
export function NameLink({ to, name }: { to: 'topics' | 'groups' | 'queues'; name: string }) {
  return <TextLink href={href([to, name])} text={name} maxLength={120} />
}

/** Marks a topic or group that belongs to a queue. */
export function QueueBadge({ queue }: { queue: string | undefined }) {
  if (queue === undefined) return null
  return (
    <a href={href(['queues', queue])}>
      <Badge tone="neutral">
        queue <Plain text={queue} maxLength={60} />
      </Badge>
    </a>
  )
}

/** The first columns of a list of the partitions of several topics. */
export const topicAndPartition: readonly Column<{ topic: string; partition: number }>[] = [
  {
    title: 'Topic',
    sort: 'topic',
    look: 'name',
    cell: row => <NameLink to="topics" name={row.topic} />,
  },
  { title: 'Partition', look: 'number', cell: ({ partition }) => partition },
]
