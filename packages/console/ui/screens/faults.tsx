// The fault injection page, where a user kills, pauses and isolates the brokers of a development
// cluster. Charts beside the controls show the effect.

import type {
  FaultAction,
  FaultRequest,
  Faults,
  FaultyBroker,
  Injected,
  LeaderChanges,
} from '../../src/api/faults.ts'
import type { Overview } from '../../src/api/overview.ts'
import { ChangeButton } from '../components/change-button.tsx'
import { Dialog, openDialog } from '../components/dialog.tsx'
import { Badge, Card, EmptyCard, PageHeader } from '../components/layout.tsx'
import { Empty, Loaded } from '../components/states.tsx'
import { actionsColumn, type Column, Table } from '../components/table.tsx'
import { showToast } from '../components/toast.tsx'
import { apiUrl, asError, change, session } from '../lib/api.ts'
import { timeOfDay } from '../lib/format.ts'
import { useStore } from '../lib/store.ts'
import { useApi } from '../lib/use-api.ts'
import { ClusterCharts } from './cluster-charts.tsx'
import { HealthNotice } from './overview.tsx'

/** An action with a `warning` is disruptive, and asks for confirmation first. */
const actions: Readonly<Record<FaultAction, { label: string; done: string; warning?: string }>> = {
  kill: {
    label: 'Kill',
    done: 'Killed',
    warning:
      'The broker stops without a graceful shutdown. In-sync replicas take over its partitions.',
  },
  pause: {
    label: 'Pause',
    done: 'Paused',
    warning: 'The broker stops responding but keeps its connections open, as in a long GC pause.',
  },
  isolate: {
    label: 'Isolate',
    done: 'Isolated',
    warning: 'The broker loses its connections to the other brokers. Clients can still reach it.',
  },
  restart: { label: 'Restart', done: 'Restarted' },
  resume: { label: 'Resume', done: 'Resumed' },
  heal: { label: 'Heal', done: 'Reconnected' },
}

const stateTones = {
  running: 'good',
  starting: 'info',
  paused: 'warn',
  down: 'bad',
} as const

/** Only a majority of the voters elects a controller, and no start finishes without one. */
const columnsOf = (lacksController: boolean): readonly Column<FaultyBroker>[] => [
  { title: 'Broker', cell: ({ brokerId }) => brokerId },
  {
    title: 'State',
    cell: ({ state, isIsolated }) => (
      <span class="chips">
        <Badge tone={stateTones[state]}>
          {state === 'starting' && lacksController ? 'waits for a majority' : state}
        </Badge>
        {isIsolated && <Badge tone="warn">isolated</Badge>}
      </span>
    ),
  },
  actionsColumn(({ brokerId, actions }) =>
    actions.map(action => <FaultButton key={action} action={action} brokerId={brokerId} />),
  ),
]

export function FaultsScreen() {
  const isAvailable = useStore(session)?.canInjectFaults === true
  return (
    <>
      <PageHeader title="Faults" subtitle="Break a broker and watch how your clients cope." />
      {isAvailable ? (
        <FaultControls />
      ) : (
        <EmptyCard title="Fault injection is not available">
          Fault injection works only on a development cluster, such as the cluster that{' '}
          <code>npm start</code> runs. You also need permission to alter the cluster.
        </EmptyCard>
      )}
    </>
  )
}

function FaultControls() {
  const { health, controllerId } = useApi<Overview>(apiUrl('overview'), 2_000).data ?? {}
  return (
    <>
      <Loaded from={useApi<Faults>(apiUrl('faults'), 2_000)}>
        {({ brokers, events }) => (
          <div class="columns">
            <Card title="Brokers">
              <Table
                label="Brokers"
                columns={columnsOf(controllerId === null)}
                rows={brokers}
                rowKey={b => `${b.brokerId}`}
              />
            </Card>
            <History events={events} />
          </div>
        )}
      </Loaded>
      {health && <HealthNotice health={health} />}
      <Leaders />
      <ClusterCharts />
    </>
  )
}

function Leaders() {
  return (
    <Card title="Leader changes">
      <Loaded from={useApi<LeaderChanges>(apiUrl('faults/leaders'), 2_000)}>
        {({ changes }) => (
          <ol class="history">
            {changes.length === 0 && <li class="muted">No leader has changed yet.</li>}
            {changes.map((text, i) => (
              <li key={i}>{text}</li>
            ))}
          </ol>
        )}
      </Loaded>
    </Card>
  )
}

function History({ events }: { events: Faults['events'] }) {
  return (
    <Card title="History">
      {events.length === 0 ? (
        <Empty title="No faults yet">
          Injected faults are listed here and marked on the charts.
        </Empty>
      ) : (
        <ol class="history">
          {events.toReversed().map(({ time, label }) => (
            <li key={`${time} ${label}`}>
              <code class="muted">{timeOfDay(time)}</code>&emsp;{label}
            </li>
          ))}
        </ol>
      )}
    </Card>
  )
}

function FaultButton(fault: FaultRequest) {
  const { label, done, warning } = actions[fault.action]
  const title = `${label} broker ${fault.brokerId}`
  const inject = async (): Promise<string> => {
    const { isDone } = await change<Injected>('POST', apiUrl('faults'), fault)
    return isDone ? `${done} broker ${fault.brokerId}` : `${title}: not finished yet`
  }
  const onClick = (): void => {
    if (warning === undefined) {
      inject().then(showToast, caught => showToast(asError(caught).message, 'bad'))
      return
    }
    openDialog(
      <Dialog title={`${title}?`} action={label} isDestructive onSubmit={inject}>
        <p>{warning}</p>
      </Dialog>,
    )
  }
  return (
    <ChangeButton look={warning ? 'compact danger' : 'compact'} label={title} onClick={onClick}>
      {label}
    </ChangeButton>
  )
}
