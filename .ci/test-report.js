// Reads a JSON report of Vitest. Prints the numbers of passed and failed tests to standard
// output, and what each failure said to standard error.
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'

const MOST_LINES_OF_A_FAILURE = 60

// If Vitest ends early, its report is empty or cut off. The caller then goes by its exit code.
function readReport(path) {
  try {
    return JSON.parse(readFileSync(path, 'utf8'))
  } catch {
    return { numPassedTests: 0, testResults: [] }
  }
}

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

const report = readReport(process.argv[2])
const failures = report.testResults.flatMap(failuresOf)
for (const { name, message } of failures) {
  const lines = message.split('\n').slice(0, MOST_LINES_OF_A_FAILURE)
  console.error(`== failed: ${name}\n${lines.join('\n')}\n`)
}
console.log(report.numPassedTests, failures.length)
