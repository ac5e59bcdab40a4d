// Finds out from a schema of Zod or Valibot whether it can use the long numbers of a value at all.
// That spares the trial validations of `withExactNumbers`, which any other schema gets.

/** In ascending order. With `converted`, exact digits may give another output. */
type Use = 'ignored' | 'unchanged' | 'converted'

/** What a schema does with an object, an array or a number. */
interface Plan {
  /** For what the following do not cover. */
  readonly use: Use
  readonly fields?: readonly { readonly key: string; readonly schema: unknown }[]
  readonly element?: unknown
  /** The schemas that get the same value. */
  readonly inner?: readonly unknown[]
  /** Whether a transform or check gets the output of those schemas. */
  readonly hasSteps?: boolean
}

/** Deeper numbers stay rounded. */
export const maxDepth = 64

const plans = new WeakMap<object, Plan>()
const opaque: Plan = { use: 'converted' }

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

/** `maxVisits` bounds the work for nested unions. */
export function useOfNumbers(
  root: unknown,
  whole: unknown,
  isLong: (value: number) => boolean,
  maxVisits: number,
): Use {
  let [result, visits]: [Use, number] = ['ignored', 0]
  const hasLong = (value: unknown, depth: number): boolean => {
    if (!isObject(value)) return typeof value === 'number' && isLong(value)
    return depth < maxDepth && Object.values(value).some(each => hasLong(each, depth + 1))
  }
  const visit = (schema: unknown, value: unknown, depth: number, isPiped: boolean): void => {
    if (result === 'converted' || !(isObject(value) || hasLong(value, 0))) return
    const isTooMuch = ++visits > maxVisits || depth > 8 * maxDepth
    const { use, fields, element, inner, hasSteps } = isTooMuch ? opaque : planFor(schema)
    const piped = isPiped || hasSteps === true
    if (use !== 'ignored' && (isTooMuch || hasLong(value, 0))) result = piped ? 'converted' : use
    if (inner) for (const each of inner) visit(each, value, depth + 1, piped)
    if (element && isObject(value))
      for (const each of Array.isArray(value) ? value : Object.values(value))
        visit(element, each, depth + 1, piped)
    if (fields && isObject(value))
      for (const each of fields) visit(each.schema, value[each.key], depth + 1, piped)
  }
  visit(root, whole, 0, false)
  return result
}

function planFor(schema: unknown): Plan {
  if (!isObject(schema)) return opaque
  let plan = plans.get(schema)
  if (plan !== undefined) return plan
  const { _zod, _def } = Object(schema)
  const def = _zod?.def ?? _def ?? schema
  plan = {
    ...planOf(schema),
    hasSteps: !!(def.out ?? def.pipe ?? def.effect ?? def.checks?.length),
  }
  plans.set(schema, plan)
  return plan
}

function planOf(schema: object): Plan {
  const { _zod, _def, '~standard': standard, shape, entries = shape } = Object(schema)
  const vendor = standard?.vendor
  if (vendor !== 'zod' && vendor !== 'valibot') return opaque
  const def = _zod?.def ?? _def ?? schema
  // Zod 3 has names such as ZodObject.
  const type = def.typeName?.slice(3).toLowerCase() ?? def.type
  if (/^(?:any|unknown|number)$/.test(type)) return { use: 'unchanged' }
  if (/^(?:loose_)?object$/.test(type) && entries) {
    const rest = def.catchall?._def?.typeName === 'ZodNever' ? undefined : def.catchall
    const isLoose = type !== 'object' || def.unknownKeys === 'passthrough'
    if (rest && rest._zod?.def.type !== 'unknown') return opaque
    const fields = Object.keys(entries).map(key => ({ key, schema: entries[key] }))
    return { use: rest || isLoose ? 'unchanged' : 'ignored', fields }
  }
  if (type === 'array') return { use: 'ignored', element: def.element ?? def.item ?? def.type }
  if (type === 'record') return { use: 'ignored', element: def.valueType ?? def.value }
  if (/union$|^variant$/.test(type)) return { use: 'ignored', inner: [...def.options] }
  const first = def.effect?.type === 'preprocess' ? undefined : (def.in ?? def.schema)
  const inner = def.innerType ?? def.wrapped ?? _zod?.innerType ?? first
  return inner && type !== 'catch' ? { use: 'ignored', inner: [inner] } : opaque
}
