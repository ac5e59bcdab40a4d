// SCRAM users and ACLs.

import { aclOperations, KafkaError } from '@klamm/client'
import { ApiError } from '@klamm/http/errors'
import { Hono } from 'hono'
import { z } from 'zod'
import type { Acl, AclsPage, SetUserRequest, UsersPage } from '../../api/security.ts'
import type { ConsoleEnv } from '../context.ts'
import { bodyOf, queryOf } from '../input.ts'
import { pageOf } from '../paging.ts'

/** The SCRAM iteration count: the maximum that Kafka accepts. */
const iterations = 16_384

const name = z.string().min(1).max(1_000)

const setUser: z.ZodType<SetUserRequest> = z.strictObject({ name, password: name })

/** Every field is required, because in a delete request an omitted field would match all ACLs. */
const acl: z.ZodType<Acl> = z.strictObject({
  principal: name,
  permission: z.enum(['allow', 'deny']),
  operation: z.enum(aclOperations),
  resourceType: z.enum(['topic', 'group', 'cluster', 'transactionalId', 'delegationToken', 'user']),
  resourceName: name,
  patternType: z.enum(['literal', 'prefixed']),
  host: name,
})

export const securityRoutes = new Hono<ConsoleEnv>()
  .get('/users', async c => {
    const { admin, call } = c.var.context
    const users = (await admin.describeScramUsers([], call)).map(({ user, credentials }) => {
      return { name: user, mechanisms: credentials.map(({ mechanism }) => mechanism) }
    })
    const page = pageOf(c, users, { search: user => user.name, sort: { name: user => user.name } })
    return c.json(page satisfies UsersPage)
  })
  .put('/users', async c => {
    const { admin, call } = c.var.context
    const { name: user, password } = await bodyOf(c, setUser)
    await admin.alterScramUsers([{ user, password, iterations }], call)
    return c.json({})
  })
  .delete('/users', async c => {
    const { admin, call } = c.var.context
    const { name: user } = queryOf(c, z.object({ name }))
    await admin.alterScramUsers([{ user, password: null }], call)
    return c.json({})
  })
  .get('/acls', async c => {
    const { admin, cached } = c.var.context
    const acls = await cached('acls', 1_000, call => admin.describeAcls({}, call)).catch(error => {
      if (KafkaError.is(error) && error.code === 'SECURITY_DISABLED') return undefined
      throw error
    })
    const page = pageOf(c, (acls ?? []) as readonly Acl[], {
      search: each => `${each.principal}\n${each.resourceName}`,
      sort: {
        principal: each => each.principal,
        resourceType: each => each.resourceType,
        resourceName: each => each.resourceName,
        operation: each => each.operation,
      },
    })
    return c.json({ ...page, isEnforced: acls !== undefined } satisfies AclsPage)
  })
  .post('/acls', async c => {
    const { admin, call } = c.var.context
    await admin.createAcls([await bodyOf(c, acl)], call)
    return c.json({}, 201)
  })
  .delete('/acls', async c => {
    const { admin, call } = c.var.context
    const [deleted = []] = await admin.deleteAcls([await bodyOf(c, acl)], call)
    if (deleted.length === 0) throw new ApiError('NOT_FOUND', 'the ACL does not exist')
    return c.json({})
  })
