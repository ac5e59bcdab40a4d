// The page of one broker: its partitions, its disks and its configs.

import type { BrokerDetail, BrokerReplica, LogDirectory } from '../../src/api/brokers.ts'
import type { Page } from '../../src/api/common.ts'
import { DiskUse } from '../components/disk-use.tsx'
import {
  Badge,
  Card,
  PageHeader,
  Stat,
  Stats,
  Tabs,
  tabOf,
  topicAndPartition,
} from '../components/layout.tsx'
import { PagedList, usePage } from '../components/paged-list.tsx'
import { Empty, Loaded } from '../components/states.tsx'
import { actionsColumn, type Column, Table } from '../components/table.tsx'
import { Code, Plain, RowProblem } from '../components/text.tsx'
import { NothingListed } from '../components/visibility.tsx'
import { apiUrl } from '../lib/api.ts'
import { bytes, count } from '../lib/format.ts'
import { useRoute } from '../lib/router.ts'
import { useApi } from '../lib/use-api.ts'
import { ConfigsTab } from './configs.tsx'
import { MoveButton } from './operations/reassign.tsx'

const tabs = { partitions: 'Partitions', disk: 'Disk', configs: 'Configs' }

export function BrokerScreen({ id }: { id: string }) {
  const tab = tabOf(useRoute(), tabs)
  const path = `brokers/${id}`
  const detail = useApi<BrokerDetail>(apiUrl(path))
  const { address = null, zone = null } = detail.data ?? {}
  const place = [address, zone].filter(each => each !== null).join(' in ')
  return (
    <>
      <PageHeader
        title={`Broker ${id}`}
        parent="Overview"
        subtitle={place === '' ? undefined : <Plain text={place} />}
      />
      <Loaded from={detail}>
        {broker => (
          <>
            <Summary broker={broker} />
            <Tabs tabs={tabs} />
            {tab === 'partitions' && <Replicas path={path} />}
            {tab === 'disk' && <Directories broker={broker} />}
            {tab === 'configs' && <ConfigsTab path={path} ownSource="dynamic-broker" />}
          </>
        )}
      </Loaded>
    </>
  )
}

function Summary({ broker }: { broker: BrokerDetail }) {
  const { state, isController, leaders, replicas, outOfSync, directories } = broker
  return (
    <Stats>
      <Stat label="State">
        <span class="chips">
          <Badge tone={state === 'up' ? 'good' : 'bad'}>{state}</Badge>
          {isController && <Badge tone="info">controller</Badge>}
        </span>
      </Stat>
      <Stat label="Leaders">{count(leaders)}</Stat>
      <Stat label="Replicas">{count(replicas)}</Stat>
      <Stat label="Out of sync" tone={outOfSync > 0 ? 'warn' : undefined}>
        {count(outOfSync)}
      </Stat>
      <Stat label="Size">{bytes(directories?.reduce((sum, each) => sum + each.sizeBytes, 0))}</Stat>
    </Stats>
  )
}

const tones = {
  offline: 'bad',
  'out of sync': 'warn',
  leader: 'info',
  follower: 'neutral',
} as const

const replicaColumns: readonly Column<BrokerReplica>[] = [
  ...topicAndPartition,
  { title: 'Role', sort: 'role', cell: ({ role }) => <Badge tone={tones[role]}>{role}</Badge> },
  { title: 'Replicas', look: 'nowrap', cell: ({ replicas }) => replicas.join(', ') },
  { title: 'Size', sort: 'size', look: 'number', cell: ({ sizeBytes }) => bytes(sizeBytes) },
  actionsColumn(replica => <MoveButton {...replica} />),
]

function Replicas({ path }: { path: string }) {
  return (
    <PagedList
      from={usePage<Page<BrokerReplica>>(`${path}/partitions`)}
      label="Partitions"
      searchLabel="Search topics"
      columns={replicaColumns}
      rowKey={({ topic, partition }) => `${topic}:${partition}`}
      empty={
        <NothingListed what="partitions" title="No partitions">
          Move some here with a reassignment, or with <code>klamm reassign balance</code>.
        </NothingListed>
      }
    />
  )
}

const directoryColumns: readonly Column<LogDirectory>[] = [
  {
    title: 'Log directory',
    look: 'name',
    cell: ({ path, error, isCordoned }) => (
      <>
        <Code text={path} /> {isCordoned && <Badge tone="warn">cordoned</Badge>}
        <RowProblem error={error} />
      </>
    ),
  },
  { title: 'Replicas', look: 'number', cell: ({ replicas }) => count(replicas) },
  { title: 'Size of replicas', look: 'number', cell: ({ sizeBytes }) => bytes(sizeBytes) },
  {
    title: 'Volume',
    cell: ({ disk }) =>
      disk ? <DiskUse disk={disk} /> : <span class="muted">no size reported</span>,
  },
]

function Directories({ broker: { directories, state } }: { broker: BrokerDetail }) {
  return (
    <Card>
      {directories === null ? (
        <Empty title="The disks could not be read">
          {state === 'up'
            ? 'The broker did not respond in time, or your user lacks Describe on the cluster.'
            : `The broker is ${state}.`}
        </Empty>
      ) : (
        <Table
          label="Log directories"
          columns={directoryColumns}
          rows={directories}
          rowKey={d => d.path}
        />
      )}
    </Card>
  )
}
