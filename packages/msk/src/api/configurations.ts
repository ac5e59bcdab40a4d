// Configurations and their revisions. A revision never changes, and a cluster keeps its assigned
// revision until UpdateClusterConfiguration is called.

import { z } from 'zod'
import { ApiError, badRequest } from '../errors.ts'
import { maxConfigurations, maxPropertiesChars, maxRevisions } from '../limits.ts'
import { newArn, regionOf } from '../model/arns.ts'
import { desiredSettings } from '../model/operations.ts'
import { parseServerProperties } from '../model/server-properties.ts'
import { settingsSchema, text } from '../model/settings.ts'
import {
  type ConfigurationRecord,
  configurationOf,
  revisionOf,
  type State,
} from '../model/state.ts'
import { isoTime } from '../time.ts'
import { checkUnsupported } from './checks.ts'
import { resourceName } from './create-cluster.ts'
import { ascending, pageOf } from './paging.ts'
import { parse, type RequestContext, type Routes } from './route.ts'

const revisionRequest = z.strictObject({
  serverProperties: z.base64('must be base64-encoded'),
  description: text.optional(),
})

const createRequest = revisionRequest.extend({
  name: resourceName,
  kafkaVersions: z.array(settingsSchema.shape.kafkaVersion).max(100).default([]),
})

export const configurationRoutes: Routes = {
  CreateConfiguration: ['POST /v1/configurations', create],
  UpdateConfiguration: ['PUT /v1/configurations/:arn', update],
  DeleteConfiguration: ['DELETE /v1/configurations/:arn', deleteConfiguration],
  DescribeConfiguration: [
    'GET /v1/configurations/:arn',
    ({ store, arn }) => viewOf(configurationOf(store.state, arn)),
  ],
  ListConfigurations: [
    'GET /v1/configurations',
    ({ store, region, query }) => {
      const found = store.state.configurations.filter(({ arn }) => regionOf(arn) === region)
      const { items, nextToken } = pageOf(found, ({ name }) => name, query)
      return { configurations: items.map(viewOf), nextToken }
    },
  ],
  DescribeConfigurationRevision: [
    'GET /v1/configurations/:arn/revisions/:item',
    ({ store, arn, item }) => {
      const revision = Number(item)
      const { createdMs, description, properties } = revisionOf(store.state, arn, revision)
      const creationTime = isoTime(createdMs)
      return { arn, revision, creationTime, description, serverProperties: properties }
    },
  ],
  ListConfigurationRevisions: [
    'GET /v1/configurations/:arn/revisions',
    ({ store, arn, query }) => {
      const all = revisionsOf(configurationOf(store.state, arn))
      const { items, nextToken } = pageOf(all, ({ revision }) => ascending(revision), query)
      return { revisions: items, nextToken }
    },
  ],
}

function create(call: RequestContext) {
  const { store, body, region, random, nowMs } = call
  const request = parse(createRequest, body)
  const { name, description, kafkaVersions } = request
  for (const kafkaVersion of kafkaVersions) checkUnsupported(call, name, { kafkaVersion })
  return store.update(draft => {
    if (draft.configurations.some(each => each.name === name && regionOf(each.arn) === region)) {
      const message = `a configuration named ${name} already exists in ${region}`
      throw new ApiError('ConflictException', message, 'name')
    }
    if (draft.configurations.length >= maxConfigurations) {
      throw badRequest(
        `this MSK API server allows at most ${maxConfigurations} configurations; delete one`,
      )
    }
    const arn = newArn('configuration', region, name, random)
    const created = { arn, name, description, kafkaVersions, createdMs: nowMs, revisions: [] }
    draft.configurations.push(created)
    const latestRevision = addRevision(draft, created, request, nowMs)
    return { arn, name, creationTime: isoTime(nowMs), latestRevision, state: 'ACTIVE' }
  })
}

function update({ store, body, arn, nowMs }: RequestContext) {
  const request = parse(revisionRequest, body)
  return store.update(draft => {
    return { arn, latestRevision: addRevision(draft, configurationOf(draft, arn), request, nowMs) }
  })
}

function addRevision(
  state: State,
  configuration: ConfigurationRecord,
  { serverProperties: properties, description }: z.output<typeof revisionRequest>,
  createdMs: number,
) {
  parseServerProperties(Buffer.from(properties, 'base64'))
  if (configuration.revisions.length >= maxRevisions) {
    throw badRequest(
      `a configuration can have at most ${maxRevisions} revisions; create a new configuration`,
    )
  }
  configuration.revisions.push({ createdMs, description, properties })
  const all = state.configurations.flatMap(({ revisions }) => revisions)
  if (all.reduce((sum, each) => sum + each.properties.length, 0) > maxPropertiesChars) {
    const limit = `${maxPropertiesChars / 2 ** 20} MiB in base64`
    throw badRequest(
      `the total size of all revisions must be at most ${limit}; delete a configuration first`,
    )
  }
  return revisionsOf(configuration).at(-1)
}

function deleteConfiguration({ store, arn }: RequestContext) {
  return store.update(draft => {
    const { name } = configurationOf(draft, arn)
    const user = draft.clusters.find(cluster => {
      const both = [cluster.settings, desiredSettings(cluster)]
      return both.some(({ configurationInfo }) => configurationInfo?.arn === arn)
    })
    if (user !== undefined)
      throw badRequest(`configuration ${name} is in use by cluster ${user.name}`, 'arn')
    draft.configurations = draft.configurations.filter(each => each.arn !== arn)
    return { arn, state: 'DELETING' }
  })
}

function viewOf(configuration: ConfigurationRecord) {
  const { arn, name, description, kafkaVersions, createdMs } = configuration
  const latestRevision = revisionsOf(configuration).at(-1)
  const creationTime = isoTime(createdMs)
  return { arn, name, description, kafkaVersions, creationTime, latestRevision, state: 'ACTIVE' }
}

function revisionsOf({ revisions }: ConfigurationRecord) {
  return revisions.map(({ createdMs, description }, i) => {
    return { revision: i + 1, creationTime: isoTime(createdMs), description }
  })
}
