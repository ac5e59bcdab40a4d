// The part of the overview that lists stuck groups and queues, and queues whose jobs die.

import type { ComponentChildren } from 'preact'
import type { Attention, Findings, GroupFinding, QueueFinding } from '../../src/api/attention.ts'
import { Badge, Card, type Tone } from '../components/layout.tsx'
import { Loaded, Notice } from '../components/states.tsx'
import { Plain, TextLink } from '../components/text.tsx'
import { apiUrl } from '../lib/api.ts'
import { age, count, plural, sentence } from '../lib/format.ts'
import { href } from '../lib/route.ts'
import { type Resource, useApi } from '../lib/use-api.ts'
import { describeFinding } from './groups/status.tsx'
import { OverdueBadge, StuckBadge } from './queues/stuck.tsx'

interface Row {
  readonly name: string
  readonly link: string
  readonly badge: readonly [Tone, string] | undefined
  readonly stuck?: QueueFinding['stuck']
  readonly overdue?: QueueFinding['overdue']
  readonly detail: ComponentChildren
  readonly problems?: readonly string[]
}

export function useAttention(isWanted: boolean): Resource<Attention> {
  const attention = useApi<Attention>(isWanted ? apiUrl('attention') : undefined)
  // After an error, the last result must not go on saying that all is well.
  return attention.error ? { ...attention, data: undefined } : attention
}

export function AttentionCards({ attention }: { attention: Resource<Attention> }) {
  return (
    <Loaded from={attention}>
      {({ groups, queues }) => (
        <div class="attention">
          <GroupFindings groups={groups} />
          <QueueFindings queues={queues} />
        </div>
      )}
    </Loaded>
  )
}

export function GroupFindings({ groups }: Pick<Attention, 'groups'>) {
  return (
    <FindingsCard
      title="Consumer groups"
      noun="group"
      allWell="No group is stuck"
      list={href(['groups'], { sort: '-lag' })}
      findings={{ ...groups, items: groups.items.map(groupRow) }}
    />
  )
}

export function QueueFindings({ queues }: Pick<Attention, 'queues'>) {
  return (
    <FindingsCard
      title="Job queues"
      noun="queue"
      allWell="No queue is stuck or has dead jobs"
      list={href(['queues'])}
      findings={{ ...queues, items: queues.items.map(queueRow) }}
    />
  )
}

function groupRow({ groupId, ...finding }: GroupFinding): Row {
  const { tone, label, detail } = describeFinding(finding)
  const link = href(['groups', groupId], { explain: finding.kind === 'stopped' ? undefined : 10 })
  return { name: groupId, link, badge: [tone, label], detail }
}

function queueRow(finding: QueueFinding): Row {
  const { name, kind, dead, last, stuck, overdue, isInSteps, problems = [] } = finding
  if (kind === 'subscription' || kind === 'warning') {
    const detail = dead > 0 && `${plural(dead, 'dead job')}.`
    return { name, link: href(['queues', name]), badge: ['warn', kind], detail, problems }
  }
  const ago = last === null ? '' : ` ${age(last.at)} ago`
  const died = `${plural(dead, 'dead job')}${last === null ? '' : `; the last died${ago}`}`
  const failures = {
    dying: [['bad', 'jobs dying'], dead === 0 ? `A job died${ago}` : died, 'dead'],
    failing: [['warn', 'retrying'], `An attempt failed${ago}`, isInSteps ? 'suspended' : 'delayed'],
    dead: [['neutral', 'dead jobs'], died, 'dead'],
  } as const
  const hasFailures = kind === 'dying' || kind === 'failing' || kind === 'dead'
  const [badge, text, tab = kind === 'overdue' ? 'active' : 'waiting'] = hasFailures
    ? failures[kind]
    : []
  const texts = [stuck?.text, overdue?.text, last?.error ? `${text}: ${last.error}` : text]
  const detail = <Plain text={texts.join(' ').trim()} maxLength={stuck || overdue ? 400 : 200} />
  return { name, link: href(['queues', name], { tab }), badge, stuck, overdue, detail, problems }
}

interface CardProps {
  title: string
  noun: string
  allWell: string
  /** The URL of the sorted list. */
  list: string
  findings: Findings<Row>
}

function FindingsCard({ title, noun, allWell, list, findings }: CardProps) {
  const { items, total, checked, unchecked } = findings
  const aside = (
    <a class="small" href={list}>
      {total > items.length ? `${count(total - items.length)} more need attention` : `All ${noun}s`}
    </a>
  )
  return (
    <Card title={title} aside={aside}>
      {items.length > 0 && (
        <ul class="findings">
          {items.map(({ name, link, badge, stuck, overdue, detail, problems }) => (
            <li key={name}>
              <p class="row">
                <TextLink href={link} text={name} maxLength={60} />
                <StuckBadge stuck={stuck} />
                <OverdueBadge overdue={overdue} />
                {badge && <Badge tone={badge[0]}>{badge[1]}</Badge>}
              </p>
              {detail && <p class="muted small">{detail}</p>}
              {problems?.map(text => (
                <p key={text} class="muted small">
                  <Plain text={sentence(text)} maxLength={1_000} />
                </p>
              ))}
            </li>
          ))}
        </ul>
      )}
      {unchecked.length > 0 && (
        <Notice tone="info">
          Not checked: <Plain text={unchecked.join('; ')} maxLength={1_500} />.
          {total === 0 &&
            checked > 0 &&
            ` No problem was found in ${plural(checked, `other ${noun}`)}.`}
        </Notice>
      )}
      {total === 0 && unchecked.length === 0 && (
        <p class="card-body muted">
          {checked === 0 ? `There are no ${noun}s.` : `${allWell} (${count(checked)} checked).`}
        </p>
      )}
    </Card>
  )
}
