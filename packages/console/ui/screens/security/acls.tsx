// The list of ACLs, and the dialogs that add and delete one.

import { useState } from 'preact/hooks'
import type { Acl, AclsPage } from '../../../src/api/security.ts'
import { Button } from '../../components/button.tsx'
import { ChangeButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Input, Select } from '../../components/fields.tsx'
import { Badge } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty, Notice } from '../../components/states.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { apiUrl, change } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { setQuery, useRoute } from '../../lib/router.ts'
import { visible } from '../../lib/visible.ts'

const resourceTypes: Readonly<Record<Acl['resourceType'], string>> = {
  topic: 'Topic',
  group: 'Group',
  cluster: 'Cluster',
  transactionalId: 'Transactional id',
  delegationToken: 'Delegation token',
  user: 'User',
}

/** The ACL operations that apply to each resource type. */
const operations: Readonly<Record<Acl['resourceType'], readonly Acl['operation'][]>> = {
  topic: [
    'read',
    'write',
    'create',
    'delete',
    'alter',
    'describe',
    'describeConfigs',
    'alterConfigs',
    'all',
  ],
  group: ['read', 'delete', 'describe', 'describeConfigs', 'alterConfigs', 'all'],
  cluster: [
    'describe',
    'create',
    'alter',
    'clusterAction',
    'describeConfigs',
    'alterConfigs',
    'idempotentWrite',
    'all',
  ],
  transactionalId: ['write', 'describe', 'twoPhaseCommit', 'all'],
  delegationToken: ['describe', 'all'],
  user: ['createTokens', 'describeTokens', 'all'],
}

/** Capitalizes an operation as Kafka's tools do, for example `DescribeConfigs`. */
function operationLabel(operation: string): string {
  return operation.charAt(0).toUpperCase() + operation.slice(1)
}

function describe(acl: Acl): string {
  const { principal, permission, operation, resourceType, resourceName, patternType, host } = acl
  const resource = `${resourceType} ${patternType === 'prefixed' ? 'prefix ' : ''}${resourceName}`
  const from = host === '*' ? '' : ` from ${host}`
  return `${permission} ${principal} ${operationLabel(operation)} on ${resource}${from}`
}

const columns: readonly Column<Acl>[] = [
  {
    title: 'Principal',
    sort: 'principal',
    look: 'name',
    cell: acl => <Plain text={acl.principal} maxLength={120} />,
  },
  {
    title: 'Permission',
    cell: ({ permission }) => (
      <Badge tone={permission === 'allow' ? 'good' : 'bad'}>{permission}</Badge>
    ),
  },
  { title: 'Operation', sort: 'operation', cell: ({ operation }) => operationLabel(operation) },
  {
    title: 'Resource type',
    sort: 'resourceType',
    look: 'nowrap',
    cell: acl => resourceTypes[acl.resourceType],
  },
  {
    title: 'Resource',
    sort: 'resourceName',
    look: 'name',
    cell: ({ resourceName, patternType }) => (
      <>
        <Plain text={resourceName} maxLength={120} />{' '}
        {patternType === 'prefixed' && <Badge tone="neutral">prefix</Badge>}
      </>
    ),
  },
  { title: 'Host', look: 'clip', cell: ({ host }) => <Plain text={host} /> },
  actionsColumn(acl => (
    <ChangeButton
      look="compact danger"
      label={`Delete: ${visible(describe(acl))}`}
      dialog={<DeleteAclDialog acl={acl} />}
    >
      Delete
    </ChangeButton>
  )),
]

export function AclsTab() {
  const user = useRoute().query.get('user') ?? undefined
  const acls = usePage<AclsPage>('acls', { user })
  return (
    <>
      {user !== undefined && (
        <Notice
          tone="info"
          action={
            <Button look="compact" onClick={() => setQuery({ user: undefined, page: undefined })}>
              Show all
            </Button>
          }
        >
          Only the ACLs that apply to <Strong text={user} /> are listed.
        </Notice>
      )}
      <PagedList
        from={acls}
        label="ACLs"
        searchLabel="Search principals and resources"
        columns={columns}
        rowKey={acl => JSON.stringify(acl)}
        empty={
          <Empty title="No ACLs">
            An ACL allows or denies a user an operation on a topic, a group or the cluster.
          </Empty>
        }
      />
    </>
  )
}

export function AclDialog() {
  const [resourceType, setResourceType] = useState<Acl['resourceType']>('topic')
  const isCluster = resourceType === 'cluster'
  const add = async (form: FormData): Promise<string> => {
    // For the cluster resource, the name and pattern fields are disabled and so not submitted.
    const fixed = { resourceName: 'kafka-cluster', patternType: 'literal', resourceType }
    const acl = { ...fixed, ...Object.fromEntries(form), host: textOf(form, 'host') || '*' }
    await change('POST', apiUrl('acls'), acl)
    return 'Added the ACL'
  }
  return (
    <Dialog title="Add ACL" action="Add" onSubmit={add}>
      <Input label="Principal" name="principal" placeholder="User:alice" required />
      <div class="fields">
        <Select
          label="Resource type"
          options={resourceTypes}
          value={resourceType}
          onChange={setResourceType}
        />
        <Select
          label="Pattern"
          name="patternType"
          options={{ literal: 'Exact name', prefixed: 'Prefix' }}
          disabled={isCluster}
        />
      </div>
      <Input
        label="Resource name"
        name="resourceName"
        hint="Enter * as an exact name to match all resources."
        required
        disabled={isCluster}
      />
      <div class="fields">
        <Select label="Permission" name="permission" options={{ allow: 'Allow', deny: 'Deny' }} />
        <Select
          key={resourceType}
          label="Operation"
          name="operation"
          options={operations[resourceType].map(name => [name, operationLabel(name)] as const)}
        />
        <Input label="Client's IP address" name="host" placeholder="Any" />
      </div>
    </Dialog>
  )
}

function DeleteAclDialog({ acl }: { acl: Acl }) {
  const remove = async (): Promise<string> => {
    await change('DELETE', apiUrl('acls'), acl)
    return 'Deleted the ACL'
  }
  return (
    <Dialog title="Delete ACL?" action="Delete" isDestructive onSubmit={remove}>
      <p class="code mono">
        <Plain text={describe(acl)} maxLength={1_000} />
      </p>
      <p>The change applies immediately, including to clients that are already connected.</p>
    </Dialog>
  )
}
