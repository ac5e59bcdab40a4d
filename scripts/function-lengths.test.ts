import { expect, test } from 'vitest'
import { functionLengths } from './function-lengths.ts'
import { sourceFile } from './source-file.ts'

function lengthsOf(text: string): number[][] {
  return functionLengths(sourceFile('x.ts', text))
    .sort((a, b) => a.line - b.line)
    .map(({ line, lineCount, ownLineCount }) => [line, lineCount, ownLineCount])
}

const functions = [
  { what: 'a function', head: 'function f(a: number)' },
  { what: 'a generic function with a return type', head: 'function f<T>(a: T): Map<string, T[]>' },
  { what: 'a type predicate', head: 'function f(a: unknown): a is string' },
  { what: 'an assertion', head: 'function f(a: unknown): asserts a is string' },
  { what: 'a return type with braces', head: 'function f(): { a: number; b: () => void }' },
  { what: 'a union over lines', head: 'function f(\n  a: number,\n): A | B<C>' },
  { what: 'an anonymous function', head: 'call(function ()', tail: ')' },
  { what: 'an anonymous generator', head: 'const f = function* ()' },
  { what: 'an arrow function', head: 'const f = (a: number): string =>' },
  { what: 'an async arrow function', head: 'const f = async a =>' },
  { what: 'a method', head: 'class A { async read(a: number): Promise<void>', tail: '}' },
  {
    what: 'a private generator',
    head: 'class A { *#walk(a: A): Generator<B, void, undefined>',
    tail: '}',
  },
  { what: 'a getter', head: 'class A { get size(): number', tail: '}' },
  { what: 'a constructor', head: 'class A { constructor(a: number)', tail: '}' },
  { what: 'a method with a computed name', head: 'class A { [Symbol.dispose](): void', tail: '}' },
]
for (const { what, head, tail = '' } of functions) {
  test(`${what} is a function`, () => {
    const line = head.split('\n').length
    expect(lengthsOf(`${head} {\n  one()\n}${tail}`)).toEqual([[line, 3, 3]])
  })
}

const others = [
  { what: 'an if', text: 'if (a) {}' },
  { what: 'an else', text: 'if (a) b()\nelse {}' },
  { what: 'a loop', text: 'for (const a of b) {}' },
  { what: 'an async loop', text: 'for await (const a of b) {}' },
  { what: 'a switch', text: 'switch (a) {}' },
  { what: 'a try or catch', text: 'try {} catch (error) {}' },
  { what: 'a class', text: 'class A extends B implements C<D> {}' },
  { what: 'an interface', text: 'interface A extends B {}' },
  { what: 'an object', text: 'const a = {}' },
  { what: 'a typed object', text: 'const a: Record<string, () => void> = {}' },
  { what: 'an argument', text: 'f({})' },
  { what: 'a property', text: 'f({ a: {} })' },
]
for (const { what, text } of others) {
  test(`${what} is not a function`, () => {
    expect(lengthsOf(text)).toEqual([])
  })
}

test('a class after a function is not a function', () => {
  expect(lengthsOf('function f(): void {\n}\nclass A {\n  b = 1\n}')).toEqual([[1, 2, 2]])
})

test('nested functions count towards lineCount but not ownLineCount', () => {
  const text = 'function f() {\n  g(() => {\n    one()\n  })\n  if (a) {\n    two()\n  }\n}'
  expect(lengthsOf(text)).toEqual([
    [1, 8, 5],
    [2, 3, 3],
  ])
})
