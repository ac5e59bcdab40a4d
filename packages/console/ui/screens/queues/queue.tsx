// The page of one queue: its jobs by state, its tenants, schedulers, workers and settings.

import type { LastFailure, QueueDetail, StoreState } from '../../../src/api/queues.ts'
import { ChangeButton } from '../../components/change-button.tsx'
import { ExplainButton, ExplainPanel } from '../../components/explain.tsx'
import { Badge, Card, PageHeader, Stat, Stats, Tabs, tabOf } from '../../components/layout.tsx'
import { Empty, Loaded, Notice, Warning } from '../../components/states.tsx'
import { type Column, Table } from '../../components/table.tsx'
import { Code, Plain } from '../../components/text.tsx'
import { queueUrl } from '../../lib/api.ts'
import { age, count, firstLine, sentence } from '../../lib/format.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { Members } from '../groups/group.tsx'
import { PauseDialog } from './job-dialogs.tsx'
import { JobGroups } from './job-groups.tsx'
import { JobSearch } from './job-search.tsx'
import { Jobs } from './jobs.tsx'
import { KeyStates } from './key-states.tsx'
import { QueueCharts } from './queue-charts.tsx'
import { lacksWorkers } from './queues.tsx'
import { Schedulers } from './schedulers.tsx'
import { Settings } from './settings.tsx'
import { HeldJobLinks, OverdueNotice, StuckNotice, UnhandledNotice } from './stuck.tsx'
import { SubscriptionNotices } from './subscription.tsx'
import { PassedOverEvents, ReplayButton } from './subscription-changes.tsx'

const commonTabs = { schedulers: 'Schedulers', workers: 'Workers', settings: 'Settings' }
const kafkaTabs = {
  waiting: 'Waiting and active',
  dead: 'Dead',
  workers: 'Workers',
  settings: 'Settings',
}
const bullmqTabs = { jobs: 'Jobs', charts: 'Charts', ...commonTabs }
const storeTabs = { jobs: 'Jobs', charts: 'Charts', groups: 'Tenants', ...commonTabs }
const stateTabs = { jobs: 'Jobs', charts: 'Charts', groups: 'Keys', state: 'State', ...commonTabs }

const noWorkersHint = 'Jobs wait until a program calls worker() on this queue.'

export function QueueScreen({ name }: { name: string }) {
  const detail = useApi<QueueDetail>(queueUrl(name, ''))
  const { store, subscription } = detail.data ?? {}
  return (
    <>
      <PageHeader title={name} parent="Queues">
        {store?.bullmq && <Badge tone="info">BullMQ</Badge>}
        {detail.data && <ExplainButton kind="queue" />}
        {subscription && !subscription.error && <ReplayButton queue={name} />}
        {store && <PauseButton queue={detail.data as QueueDetail} />}
      </PageHeader>
      <Loaded from={detail}>
        {queue => (
          <>
            {queue.subscription && <SubscriptionNotices {...queue.subscription} />}
            {queue.subscription && <PassedOverEvents {...queue.subscription} />}
            <Summary queue={queue} />
            <ExplainPanel kind="queue" name={name} />
            {queue.store === undefined ? <KafkaTabs queue={queue} /> : <StoreTabs queue={queue} />}
          </>
        )}
      </Loaded>
    </>
  )
}

function PauseButton({ queue }: { queue: QueueDetail }) {
  const { isPaused = false } = queue
  return (
    <ChangeButton
      icon={isPaused ? 'play' : 'pause'}
      dialog={<PauseDialog queue={queue} isPaused={!isPaused} />}
    >
      {isPaused ? 'Resume queue' : 'Pause queue'}
    </ChangeButton>
  )
}

function StoreTabs({ queue }: { queue: QueueDetail }) {
  const { name, store, settings } = queue
  const isBullmq = store?.bullmq !== undefined
  const plainTabs = settings?.ordered ? { ...storeTabs, groups: 'Keys' } : storeTabs
  const tabs = isBullmq ? bullmqTabs : store?.states === undefined ? plainTabs : stateTabs
  const tab: string = tabOf(useRoute(), tabs)
  return (
    <>
      <Tabs tabs={tabs} />
      {tab === 'jobs' && <JobSearch queue={queue} />}
      {tab === 'charts' && <QueueCharts queue={name} />}
      {tab === 'groups' && <JobGroups queue={name} settings={settings} />}
      {tab === 'state' && <KeyStates queue={name} />}
      {tab === 'schedulers' && <Schedulers queue={name} kind={isBullmq ? 'bullmq' : 'store'} />}
      {tab === 'workers' && <Workers store={store} />}
      {tab === 'settings' && <Settings queue={queue} />}
    </>
  )
}

/** A queue on Apache Kafka has no job store. */
function KafkaTabs({ queue }: { queue: QueueDetail }) {
  const { name } = queue
  const tab = tabOf(useRoute(), kafkaTabs)
  return (
    <>
      <Tabs tabs={kafkaTabs} />
      {tab === 'waiting' && <Jobs queue={name} />}
      {tab === 'dead' && <JobSearch queue={queue} />}
      {tab === 'workers' && (
        <Members groupId={name} label="Workers">
          {noWorkersHint}
        </Members>
      )}
      {tab === 'settings' && <Settings queue={queue} />}
    </>
  )
}

const heldTexts = {
  concurrency: 'Waiting jobs do not start now, because the queue is at its concurrency.',
  rate: 'Waiting jobs do not start now, because the queue is at its rate limit.',
  groups: 'Waiting jobs do not start now, because their tenants are paused or at their limits.',
  state: 'Waiting jobs do not start, because the queue has state and no worker has that option.',
  outbox:
    'Waiting jobs do not start now, because too many enqueued jobs have not reached their queues.',
  keys: 'Each waiting job is behind an unfinished job with the same key.',
}

function Summary({ queue }: { queue: QueueDetail }) {
  const { counts, workers, error, lastFailure, isPaused, store, settings } = queue
  const heldBy = store?.heldBy === 'groups' && settings?.ordered ? 'keys' : store?.heldBy
  const isNew = (text: string): boolean =>
    ![store?.unhandled, store?.held].some(each => each && text.startsWith(each.text))
  return (
    <>
      {error !== null && <Warning text={error} />}
      {queue.stuck && !['no_handler', 'replay'].includes(queue.stuck.reason) && (
        <StuckNotice stuck={queue.stuck}>
          <HeldJobLinks queue={queue.name} stuck={queue.stuck} />
        </StuckNotice>
      )}
      {store?.unhandled && <UnhandledNotice queue={queue.name} stuck={store.unhandled} />}
      {store?.held && <StuckNotice stuck={store.held} />}
      {queue.warnings?.filter(isNew).map(text => (
        <Warning key={text} text={sentence(text)} />
      ))}
      <OverdueNotice queue={queue} />
      {isPaused && !queue.stuck && (
        <Notice tone="warn" icon="pause">
          <strong>Paused.</strong> Jobs can be added, but none starts.
        </Notice>
      )}
      {!queue.stuck && heldBy !== undefined && heldBy !== 'pause' && heldBy !== 'version' && (
        <Notice tone="info">{heldTexts[heldBy]}</Notice>
      )}
      {store?.tooNew !== undefined && (
        <Notice tone="warn">
          No worker may take {count(store.tooNew.jobs)} of the waiting jobs. They need a worker with
          version {store.tooNew.version} or higher.
        </Notice>
      )}
      {lastFailure !== undefined && <FailureNotice {...lastFailure} />}
      <Stats>
        <Stat label="Waiting">{count(counts?.waiting)}</Stat>
        <Stat label="Active">{count(counts?.active)}</Stat>
        <Stat label="Delayed">{count(counts?.delayed)}</Stat>
        <Stat label="Dead" tone={counts?.dead ? 'bad' : undefined}>
          {count(counts?.dead)}
        </Stat>
        <Stat label="Longest wait">{age(counts?.oldestWaitingAt)}</Stat>
        <Stat label="Workers" tone={lacksWorkers(queue) ? 'warn' : undefined}>
          {count(workers)}
        </Stat>
      </Stats>
    </>
  )
}

const workerColumns: readonly Column<StoreState['workers'][number] & { key: string }>[] = [
  { title: 'Name', look: 'name', cell: ({ name }) => <Plain text={name} /> },
  { title: 'Version', look: 'number', cell: ({ version }) => `${version ?? 'none'}` },
  { title: 'Running jobs', look: 'number', cell: ({ active }) => count(active) },
]

function Workers({ store }: { store: QueueDetail['store'] }) {
  const hint = store?.bullmq ? "Jobs wait until a program starts BullMQ's Worker." : noWorkersHint
  const rows = store?.workers.map((worker, index) => ({ ...worker, key: `${index}` }))
  return (
    <Card>
      {rows === undefined && (
        <Empty title="The workers could not be read">See the notice above for the reason.</Empty>
      )}
      {rows?.length === 0 && <Empty title="No workers">{hint}</Empty>}
      {rows?.[0] && (
        <Table label="Workers" columns={workerColumns} rows={rows} rowKey={row => row.key} />
      )}
    </Card>
  )
}

function FailureNotice({ error, time, inARow }: LastFailure) {
  return (
    <Notice tone={inARow > 1 ? 'bad' : 'warn'}>
      {inARow > 1 && <strong>The last {count(inARow)} attempts failed. </strong>}
      Last error{time !== null && `, ${age(time)} ago`}:{' '}
      {error === null ? 'not available' : <Code text={firstLine(error)} maxLength={500} />}
    </Notice>
  )
}
