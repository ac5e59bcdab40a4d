// Operations: the metadata quorum, partition reassignments, open transactions and quotas.

import type { Page } from '../../../src/api/common.ts'
import type {
  AbortRequest,
  AbortResponse,
  CancelReassignmentRequest,
  OpenTransaction,
  Quorum,
  QuorumReplica,
  Reassignment,
} from '../../../src/api/operations.ts'
import { ChangeButton, RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import {
  Badge,
  Card,
  Meter,
  PageHeader,
  Stat,
  Stats,
  Tabs,
  tabOf,
  topicAndPartition,
} from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty, Loaded } from '../../components/states.tsx'
import { actionsColumn, type Column, Table } from '../../components/table.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { NothingListed } from '../../components/visibility.tsx'
import { apiUrl, change } from '../../lib/api.ts'
import { age, bytes, count, dash, duration } from '../../lib/format.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { QuotasTab } from './quotas.tsx'
import { ReassignDialog } from './reassign.tsx'

const tabs = {
  quorum: 'Quorum',
  reassignments: 'Reassignments',
  transactions: 'Transactions',
  quotas: 'Quotas',
}

const refreshMs = 2_000

export function OperationsScreen() {
  const tab = tabOf(useRoute(), tabs)
  return (
    <>
      <PageHeader title="Operations" />
      <Tabs tabs={tabs} />
      {tab === 'quorum' && <QuorumTab />}
      {tab === 'reassignments' && <ReassignmentsTab />}
      {tab === 'transactions' && <TransactionsTab />}
      {tab === 'quotas' && <QuotasTab />}
    </>
  )
}

const replicaColumns: readonly Column<QuorumReplica>[] = [
  { title: 'Broker', cell: ({ brokerId }) => brokerId },
  {
    title: 'Role',
    cell: ({ role }) => <Badge tone={role === 'leader' ? 'info' : 'neutral'}>{role}</Badge>,
  },
  { title: 'Directory id', look: 'nowrap muted', cell: r => <code>{r.directoryId}</code> },
  { title: 'Log end offset', look: 'number', cell: ({ logEndOffset }) => count(logEndOffset) },
  { title: 'Lag', look: 'number', cell: ({ lag }) => count(lag) },
  {
    title: 'Last fetch',
    look: 'number',
    cell: r => (r.role === 'leader' || r.lastFetchAt === null ? dash : `${age(r.lastFetchAt)} ago`),
  },
]

function QuorumTab() {
  return (
    <Loaded from={useApi<Quorum>(apiUrl('operations/quorum'), refreshMs)}>
      {({ leaderId, leaderEpoch, highWatermark, replicas }) => (
        <>
          <Stats>
            <Stat label="Active controller">Broker {leaderId}</Stat>
            <Stat label="Leader epoch">{count(leaderEpoch)}</Stat>
            <Stat label="High watermark">{count(highWatermark)}</Stat>
            <Stat label="Voters">{replicas.filter(({ role }) => role !== 'observer').length}</Stat>
          </Stats>
          <Card title="Replicas of the metadata log">
            <Table
              label="Quorum"
              columns={replicaColumns}
              rows={replicas}
              rowKey={({ brokerId, directoryId }) => `${brokerId} ${directoryId}`}
            />
          </Card>
        </>
      )}
    </Loaded>
  )
}

const changeTones = { adding: 'info', removing: 'warn', '': 'neutral' } as const

const reassignmentColumns: readonly Column<Reassignment>[] = [
  ...topicAndPartition,
  {
    title: 'Replicas',
    cell: ({ replicas, adding, removing }) => (
      <span class="chips">
        {replicas.map(id => {
          const change = adding.includes(id) ? 'adding' : removing.includes(id) ? 'removing' : ''
          return (
            <Badge key={id} tone={changeTones[change]}>
              {`${change} ${id}`.trim()}
            </Badge>
          )
        })}
      </span>
    ),
  },
  {
    title: 'Progress',
    cell: ({ copiedBytes, totalBytes }) =>
      copiedBytes === null || totalBytes === null ? (
        <span class="muted">unknown</span>
      ) : (
        <span class="labelled-meter muted small">
          <Meter
            fraction={totalBytes === 0 ? 0 : copiedBytes / totalBytes}
            tone="info"
            label="Copied"
          />
          {bytes(copiedBytes)} of {bytes(totalBytes)}
        </span>
      ),
  },
  actionsColumn(({ topic, partition }) => (
    <RowButton
      verb="Cancel"
      of={`the reassignment of ${topic}-${partition}`}
      isDanger
      dialog={<CancelDialog topic={topic} partition={partition} />}
    />
  )),
]

function ReassignmentsTab() {
  return (
    <PagedList
      from={usePage<Page<Reassignment>>('operations/reassignments', {}, refreshMs)}
      label="Reassignments"
      searchLabel="Search topics"
      columns={reassignmentColumns}
      rowKey={({ topic, partition }) => `${topic}:${partition}`}
      empty={
        <Empty title="No reassignments in progress">
          Partitions that move between brokers appear here. To balance a whole cluster, run{' '}
          <code>klamm reassign balance</code>.
        </Empty>
      }
    >
      <ChangeButton look="push" icon="plus" dialog={<ReassignDialog />}>
        Reassign partitions
      </ChangeButton>
    </PagedList>
  )
}

function CancelDialog(move: CancelReassignmentRequest) {
  const name = `${move.topic}-${move.partition}`
  const cancel = async (): Promise<string> => {
    await change('POST', apiUrl('operations/reassignments/cancel'), move)
    return `Cancelled the reassignment of ${name}`
  }
  return (
    <Dialog
      title="Cancel the reassignment?"
      action="Cancel reassignment"
      dismiss="Let it continue"
      isDestructive
      onSubmit={cancel}
    >
      <p class="plain">
        <strong>{name}</strong> keeps its old replicas. The data copied so far is discarded.
      </p>
    </Dialog>
  )
}

const transactionColumns: readonly Column<OpenTransaction>[] = [
  {
    title: 'Transactional id',
    sort: 'transactionalId',
    look: 'name',
    cell: ({ transactionalId }) => <Plain text={transactionalId} maxLength={120} />,
  },
  { title: 'State', cell: ({ state }) => <Badge tone="info">{state}</Badge> },
  {
    title: 'Started',
    sort: 'startedAt',
    look: 'nowrap',
    cell: t => (t.startedAt === null ? dash : `${age(t.startedAt)} ago`),
  },
  { title: 'Timeout', look: 'number', cell: ({ timeoutMs }) => duration(timeoutMs) },
  { title: 'Producer id', look: 'number', cell: ({ producerId }) => producerId },
  {
    title: 'Partitions',
    look: 'name plain',
    cell: ({ partitions, partitionCount }) => {
      const more = partitionCount - partitions.length
      return `${partitions.join(', ')}${more > 0 ? ` and ${count(more)} more` : ''}`
    },
  },
  actionsColumn(({ transactionalId }) => (
    <RowButton
      verb="Abort"
      of={visible(transactionalId)}
      isDanger
      dialog={<AbortDialog transactionalId={transactionalId} />}
    />
  )),
]

function TransactionsTab() {
  return (
    <PagedList
      from={usePage<Page<OpenTransaction>>('operations/transactions', {}, refreshMs)}
      label="Open transactions"
      searchLabel="Search transactional ids"
      columns={transactionColumns}
      defaultSort="startedAt"
      rowKey={({ transactionalId }) => transactionalId}
      empty={
        <NothingListed what="open transactions" title="No open transactions">
          An open transaction holds back <code>read_committed</code> consumers of its partitions. If
          one hangs, you can abort it here.
        </NothingListed>
      }
    />
  )
}

function AbortDialog(transaction: AbortRequest) {
  const abort = async (): Promise<string> => {
    const url = apiUrl('operations/transactions/abort')
    const { isFenced } = await change<AbortResponse>('POST', url, transaction)
    return isFenced
      ? 'Ended the transaction and fenced its producer'
      : 'The transaction had already ended'
  }
  return (
    <Dialog title="Abort the transaction?" action="Abort" isDestructive onSubmit={abort}>
      <p>
        The records of the open transaction of <Strong text={transaction.transactionalId} /> are
        discarded. Its producer is fenced, and must be restarted.
      </p>
    </Dialog>
  )
}
