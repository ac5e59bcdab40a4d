// The overview page: the cluster's health status and the reasons for that status, the groups and
// queues that need attention, the brokers in each zone, and live charts. Queues come first, and
// if there is nothing else, the rest is on the page Cluster.

import { useLayoutEffect } from 'preact/hooks'
import type { Broker, Health, Overview } from '../../src/api/overview.ts'
import { DiskUse } from '../components/disk-use.tsx'
import { Badge, NameLink, PageHeader, Stat, Stats } from '../components/layout.tsx'
import { Loaded, Notice, Warning } from '../components/states.tsx'
import { Code, Plain } from '../components/text.tsx'
import { apiUrl } from '../lib/api.ts'
import { count, dateTime, duration, plural } from '../lib/format.ts'
import { href } from '../lib/route.ts'
import { Store } from '../lib/store.ts'
import { useApi } from '../lib/use-api.ts'
import { AttentionCards, GroupFindings, useAttention } from './attention.tsx'
import { AutopilotDecisions } from './autopilot.tsx'
import { ClusterCharts } from './cluster-charts.tsx'
import { QueuesOverview } from './queues/queues-overview.tsx'
import { RecoveryOffer } from './recovery.tsx'

const statuses = {
  healthy: { tone: 'good', title: 'Healthy' },
  limited: { tone: 'info', title: 'Health unknown' },
  degraded: { tone: 'warn', title: 'Degraded' },
  unavailable: { tone: 'bad', title: 'Unavailable' },
} as const

/** Whether all topics belonged to queues when the overview was last shown. */
export const hasOnlyQueues = new Store(false)

export function ClusterScreen() {
  return <OverviewScreen isClusterPage />
}

export function OverviewScreen({ isClusterPage = false }: { isClusterPage?: boolean }) {
  const overview = useApi<Overview>(apiUrl('overview'), 2_000)
  const { clusterId = null, topics, queueTopics = 0 } = overview.data ?? {}
  const attention = useAttention(clusterId !== null)
  const isOnlyQueues = queueTopics > 0 && queueTopics === topics
  useLayoutEffect(() => {
    if (topics !== undefined) hasOnlyQueues.set(isOnlyQueues)
  }, [topics, isOnlyQueues])
  const showsQueues = !isClusterPage && clusterId !== null && queueTopics > 0
  const showsCluster = !showsQueues || !isOnlyQueues
  return (
    <>
      <PageHeader title={isClusterPage ? 'Cluster' : 'Overview'}>
        {clusterId !== null && (
          <p class="muted small">
            Cluster <Code text={clusterId} />
          </p>
        )}
      </PageHeader>
      <Loaded from={overview}>
        {data => (
          <>
            {showsCluster && !(showsQueues && data.health.status === 'healthy') && (
              <HealthNotice health={data.health} hasStandbys={data.autopilot !== undefined} />
            )}
            {!showsCluster && <ClusterProblem health={data.health} />}
            {data.health.warnings?.map(warning => (
              <Warning key={warning} text={warning} />
            ))}
            {data.mayLackQuorum && <RecoveryOffer />}
            {showsQueues && <QueuesOverview health={data.health} attention={attention} />}
            {showsCluster && clusterId !== null && <Totals overview={data} />}
            {showsQueues && attention.data && (showsCluster || attention.data.groups.total > 0) && (
              <GroupFindings groups={attention.data.groups} />
            )}
            {!showsQueues && clusterId !== null && <AttentionCards attention={attention} />}
            {showsCluster && <Zones overview={data} />}
            {showsCluster && data.autopilot && <AutopilotDecisions autopilot={data.autopilot} />}
          </>
        )}
      </Loaded>
      {showsCluster && !overview.isLoading && <ClusterCharts />}
    </>
  )
}

/** For a user of queues, who need not know what replicas and partitions are. */
function ClusterProblem({ health: { status } }: { health: Health }) {
  if (status === 'healthy') return null
  const texts = {
    limited: 'Not everything about the cluster could be checked.',
    degraded: 'The cluster is running, but has a problem.',
    unavailable: 'Adding or running jobs may fail.',
  }
  return (
    <Notice tone={statuses[status].tone}>
      <strong>{statuses[status].title}.</strong> {texts[status]}{' '}
      <a href={href(['cluster'])}>See the reasons</a>
    </Notice>
  )
}

export function HealthNotice({ health, hasStandbys }: { health: Health; hasStandbys?: boolean }) {
  const { status, reasons, unchecked } = health
  const { tone, title } = statuses[status]
  return (
    <Notice tone={tone}>
      <strong>{title}.</strong>{' '}
      {status === 'healthy' &&
        `All ${hasStandbys ? 'data ' : ''}brokers are up and all replicas are in sync.`}
      {status === 'limited' && 'All brokers respond, and no problem was found.'}
      {status === 'degraded' && 'Clients are served, but with less redundancy than configured.'}
      {unchecked.length > 0 && ` Not checked: ${unchecked.join('; ')}.`}
      {reasons.length > 0 && (
        <ul>
          {reasons.map(({ message, topics }) => (
            <li key={message}>
              <Plain text={message} maxLength={1_000} />
              {topics.map((topic, i) => (
                <span key={topic}>
                  {i === 0 ? ' See ' : ', '}
                  <NameLink to="topics" name={topic} />
                </span>
              ))}
            </li>
          ))}
        </ul>
      )}
    </Notice>
  )
}

function Totals({ overview }: { overview: Overview }) {
  const { offlinePartitions, underReplicatedPartitions, backup } = overview
  const brokers = overview.zones.flatMap(zone => zone.brokers)
  // Without a controller, no ISR shrinks and no leader is removed.
  const ifKnown = (value: number) => (overview.mayLackQuorum ? 'Unknown' : count(value))
  const up = brokers.filter(({ state }) => state === 'up').length
  const standbys = overview.autopilot?.brokers.filter(({ role }) => role === 'standby') ?? []
  const isAnyMissed = brokers.some(
    ({ brokerId, state }) => state !== 'up' && !standbys.some(each => each.brokerId === brokerId),
  )
  return (
    <Stats>
      <Stat label="Brokers up" tone={isAnyMissed ? 'warn' : undefined}>
        {up} <span class="muted small">of {brokers.length}</span>
      </Stat>
      <Stat label="Topics">{count(overview.topics - overview.queueTopics)}</Stat>
      <Stat label="Partitions">{count(overview.partitions)}</Stat>
      <Stat label="Under-replicated" tone={underReplicatedPartitions > 0 ? 'warn' : undefined}>
        {ifKnown(underReplicatedPartitions)}
      </Stat>
      <Stat label="Offline" tone={offlinePartitions > 0 ? 'bad' : undefined}>
        {ifKnown(offlinePartitions)}
      </Stat>
      {backup && (
        <Stat label="Backup age" tone={backup.isStale ? 'warn' : undefined}>
          {backup.ageMs === null ? 'No point' : duration(backup.ageMs)}
        </Stat>
      )}
      {backup && (
        <Stat label="Backup verified" tone={backup.isDamaged ? 'bad' : undefined}>
          {verifiedText(backup)}
        </Stat>
      )}
    </Stats>
  )
}

function Zones({ overview: { zones, controllerId, autopilot } }: { overview: Overview }) {
  if (zones.length === 0) return null
  return (
    <div class="zones">
      {zones.map(({ name, brokers }) => (
        <section key={name ?? ''} class="card">
          <h2 class="zone-name">
            <Plain text={name ?? 'No zone'} maxLength={60} />
          </h2>
          <div class="zone-brokers">
            {brokers.map(broker => (
              <BrokerTile
                key={broker.brokerId}
                broker={broker}
                isController={broker.brokerId === controllerId}
                piloted={autopilot?.brokers.find(each => each.brokerId === broker.brokerId)}
              />
            ))}
          </div>
        </section>
      ))}
    </div>
  )
}

interface TileProps {
  readonly broker: Broker
  readonly isController: boolean
  /** Undefined if the autopilot is off. */
  readonly piloted: NonNullable<Overview['autopilot']>['brokers'][number] | undefined
}

function BrokerTile({ broker, isController, piloted }: TileProps) {
  const downTone = piloted?.role === 'standby' ? 'neutral' : 'bad'
  const { brokerId, address, state, leaders, replicas, disk } = broker
  return (
    <article class="broker" aria-label={`Broker ${brokerId}`}>
      <div class="row">
        <h3>
          <a href={href(['brokers', `${brokerId}`])}>Broker {brokerId}</a>
        </h3>
        <Badge tone={state === 'up' ? 'good' : downTone}>{state}</Badge>
        {isController && <Badge tone="info">controller</Badge>}
        {piloted && <Badge tone="neutral">{piloted.role}</Badge>}
      </div>
      {piloted && piloted.awaySinceMs >= 0 && (
        <p class="muted small">Away since {dateTime(piloted.awaySinceMs)}</p>
      )}
      <p class="row muted small">
        Leads {count(leaders)} of {plural(replicas, 'replica')}
        {address !== null && (
          <span class="push">
            <Plain text={address} />
          </span>
        )}
      </p>
      <DiskUse disk={disk} />
    </article>
  )
}

function verifiedText({ isDamaged, verifiedMs }: NonNullable<Overview['backup']>): string {
  if (isDamaged) return 'Failed'
  return verifiedMs === null ? 'Not yet' : dateTime(verifiedMs)
}
