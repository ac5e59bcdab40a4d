// The cluster's SCRAM users and its ACLs.

import type { Security, SetUserRequest, User, UsersPage } from '../../../src/api/security.ts'
import { ChangeButton, RowButton } from '../../components/change-button.tsx'
import { Dialog } from '../../components/dialog.tsx'
import { Input } from '../../components/fields.tsx'
import { Badge, PageHeader, Tabs, tabOf } from '../../components/layout.tsx'
import { PagedList, usePage } from '../../components/paged-list.tsx'
import { Empty, Notice } from '../../components/states.tsx'
import { actionsColumn, type Column } from '../../components/table.tsx'
import { Plain, Strong } from '../../components/text.tsx'
import { apiUrl, change } from '../../lib/api.ts'
import { textOf } from '../../lib/form-values.ts'
import { href } from '../../lib/route.ts'
import { useRoute } from '../../lib/router.ts'
import { useApi } from '../../lib/use-api.ts'
import { visible } from '../../lib/visible.ts'
import { AclDialog, AclsTab } from './acls.tsx'

const tabs = { users: 'Users', acls: 'ACLs' }

export function SecurityScreen() {
  const tab = tabOf(useRoute(), tabs)
  const isUsers = tab === 'users'
  const isOff = useApi<Security>(apiUrl('security')).data?.[tab] === false
  return (
    <>
      <PageHeader title="Users and ACLs">
        <ChangeButton
          look="primary"
          icon="plus"
          disabled={isOff}
          dialog={isUsers ? <UserDialog /> : <AclDialog />}
        >
          {isUsers ? 'Add user' : 'Add ACL'}
        </ChangeButton>
      </PageHeader>
      <Tabs tabs={tabs} />
      {isOff && (
        <Notice tone="warn">
          This cluster has no authorizer, so every client may do everything. To add users and ACLs,
          start it with a file of <code>name:password</code> lines, as in{' '}
          <code>npm start -- --users users.txt</code> or <code>klamm up --users users.txt</code>.
        </Notice>
      )}
      {isUsers ? <UsersTab /> : <AclsTab />}
    </>
  )
}

const columns: readonly Column<User>[] = [
  {
    title: 'Name',
    sort: 'name',
    look: 'name',
    cell: ({ name }) => <Plain text={name} maxLength={120} />,
  },
  {
    title: 'Mechanisms',
    cell: ({ mechanisms }) => (
      <span class="chips">
        {mechanisms.map(mechanism => (
          <Badge key={mechanism} tone="neutral">
            {mechanism.toUpperCase()}
          </Badge>
        ))}
      </span>
    ),
  },
  actionsColumn(({ name }) => (
    <>
      <a class="button compact" href={href(['security'], { tab: 'acls', user: name })}>
        Show ACLs
      </a>
      <RowButton
        verb="Change password"
        of={`of ${visible(name)}`}
        dialog={<UserDialog name={name} />}
      />
      <RowButton
        verb="Delete"
        of={visible(name)}
        isDanger
        dialog={<DeleteUserDialog name={name} />}
      />
    </>
  )),
]

function UsersTab() {
  return (
    <PagedList
      from={usePage<UsersPage>('users')}
      label="Users"
      searchLabel="Search users"
      columns={columns}
      rowKey={({ name }) => name}
      empty={
        <Empty title="No SCRAM users">Clients use SCRAM users to log in on SASL listeners.</Empty>
      }
    />
  )
}

/** Adds a user or, if `name` is given, changes that user's password. */
function UserDialog({ name }: { name?: string }) {
  const save = async (form: FormData): Promise<string> => {
    const user: SetUserRequest = {
      name: name ?? textOf(form, 'name'),
      password: textOf(form, 'password'),
      isNew: name === undefined,
    }
    if (user.password !== textOf(form, 'repeated')) throw new Error('The passwords do not match.')
    await change('PUT', apiUrl('users'), user)
    return name === undefined ? `Added user ${user.name}` : `Changed the password of ${name}`
  }
  const password = { type: 'password', autocomplete: 'new-password', required: true } as const
  return (
    <Dialog
      title={name === undefined ? 'Add user' : 'Change password'}
      action="Save"
      onSubmit={save}
    >
      {name === undefined ? (
        <Input label="Name" name="name" required />
      ) : (
        <p>
          Clients of <Strong text={name} /> are disconnected, and need the new password.
        </p>
      )}
      <Input label="Password" name="password" {...password} />
      <Input label="Repeat the password" name="repeated" {...password} />
    </Dialog>
  )
}

function DeleteUserDialog({ name }: { name: string }) {
  const remove = async (): Promise<string> => {
    await change('DELETE', apiUrl('users', { name }))
    return `Deleted user ${name}`
  }
  return (
    <Dialog title="Delete user?" action="Delete" isDestructive onSubmit={remove}>
      <p>
        <Strong text={name} /> is disconnected, and can no longer log in. The user's ACLs remain
        until you delete them.
      </p>
    </Dialog>
  )
}
