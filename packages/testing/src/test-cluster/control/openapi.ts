// Builds the OpenAPI document of the control API from its operations.

import { z } from 'zod'
import { nothing, type Operation } from './operation.ts'
import { operations } from './operations.ts'

const failure = z.object({
  error: z.object({
    code: z
      .string()
      .describe(
        'INVALID_REQUEST (400), TOKEN_REQUIRED (401), FORBIDDEN (403), NOT_FOUND (404), ' +
          'CONFLICT (409), BODY_TOO_LARGE (413), TOO_MANY_REQUESTS (429), INTERNAL (500), ' +
          'TIMEOUT (504), or the name of a Kafka error.',
      ),
    message: z.string(),
  }),
})

export function openApiDocument(): object {
  const schemas: Record<string, object> = {}
  const content = (name: string, schema: z.ZodType): object => {
    Object.assign(schemas, namedSchemas(name, schema))
    return { 'application/json': { schema: { $ref: `#/components/schemas/${name}` } } }
  }
  const paths: Record<string, object> = {}
  for (const each of operations) {
    const path = `/v1${each.path}`
    paths[path] = { ...paths[path], [each.method]: described(each, content) }
  }
  return {
    openapi: '3.1.0',
    info: {
      title: 'Klamm control API',
      version: '1',
      description:
        'Faults, broker actions, the clock, seeding, waits and reset for a test cluster. ' +
        'The base URL is in KLAMM_CONTROL_URL, and the token in KLAMM_CONTROL_TOKEN.',
    },
    security: [{ token: [] }],
    paths,
    components: {
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      responses: {
        Error: { description: 'The request failed.', content: content('Error', failure) },
      },
      schemas,
    },
  }
}

const idParameter = { name: 'id', in: 'path', required: true, schema: { type: 'integer' } }

function described(
  { name, path, summary, body: checked, documentedBody: body = checked, result }: Operation,
  content: (name: string, schema: z.ZodType) => object,
): object {
  const title = name.replace(/^./, first => first.toUpperCase())
  const resultName = result === nothing ? 'Empty' : (result.meta()?.id ?? `${title}Result`)
  return {
    operationId: name,
    summary,
    ...(path.includes('{id}') && { parameters: [idParameter] }),
    ...(body !== nothing && {
      requestBody: {
        required: !body.safeParse({}).success,
        content: content(body.meta()?.id ?? `${title}Request`, body),
      },
    }),
    responses: {
      200: { description: 'Done.', content: content(resultName, result) },
      default: { $ref: '#/components/responses/Error' },
    },
  }
}

/** The JSON Schema of `schema`, and those of its parts that have an `id`. */
function namedSchemas(name: string, schema: z.ZodType): Record<string, object> {
  const json = z.toJSONSchema(schema, {
    io: 'input',
    override({ jsonSchema }) {
      // zod gives every integer the bounds of JavaScript's.
      if (jsonSchema.maximum === Number.MAX_SAFE_INTEGER) delete jsonSchema.maximum
      if (jsonSchema.minimum === Number.MIN_SAFE_INTEGER) delete jsonSchema.minimum
    },
  })
  const text = JSON.stringify(json).replaceAll('"#/$defs/', '"#/components/schemas/')
  const { $schema: _, $defs, ...own } = JSON.parse(text) as typeof json
  return { [name]: own, ...$defs }
}
