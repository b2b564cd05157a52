// Reads a JSON report of Vitest. Prints the numbers of passed and failed tests to standard
// output, and what each failure said to standard error.
import { existsSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'

const MOST_LINES_OF_A_FAILURE = 25

const path = process.argv[2]
// Vitest writes no report if it ends early.
const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
const report = text === '' ? { numPassedTests: 0, testResults: [] } : JSON.parse(text)

function failuresOf(file) {
  const name = relative('.', file.name)
  const tests = file.assertionResults
    .filter((test) => test.status === 'failed')
    .map((test) => ({
      name: `${name}: ${test.fullName}`,
      message: test.failureMessages.join('\n'),
    }))
  // A file that does not load, or whose set-up fails, has no failed test. It counts as one failure.
  if (tests.length === 0 && file.status === 'failed') return [{ name, message: file.message }]
  return tests
}

const failures = report.testResults.flatMap(failuresOf)
for (const { name, message } of failures) {
  const lines = message.split('\n').slice(0, MOST_LINES_OF_A_FAILURE)
  console.error(`== failed: ${name}\n${lines.join('\n')}\n`)
}
console.log(report.numPassedTests, failures.length)
