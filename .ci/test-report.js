// Reads JSON reports of Vitest.
//   count REPORT       prints the numbers of passed and failed tests, and to standard error what each failure said
//   summary REPORT...  prints the slowest files, and the tests that were run in none of the reports
import { readFileSync } from 'node:fs'
import { relative } from 'node:path'

const MOST_LINES_OF_A_FAILURE = 60
const SLOWEST_FILES = 20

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

function count([report]) {
  const failures = report.testResults.flatMap(failuresOf)
  for (const { name, message } of failures) {
    const lines = message.split('\n').slice(0, MOST_LINES_OF_A_FAILURE)
    console.error(`== failed: ${name}\n${lines.join('\n')}\n`)
  }
  console.log(`${report.numPassedTests} ${failures.length}`)
}

/** A test counts as run if any suite has run it, on any [profile]. */
function countSkipped(runs) {
  const tests = runs.flatMap((run) => run.assertionResults)
  const hasRun = ({ status }) => status === 'passed' || status === 'failed'
  const names = (some) => new Set(some.map(({ fullName }) => fullName.replace(/\[.*?\]/, '')))
  return names(tests).difference(names(tests.filter(hasRun))).size
}

function summary(reports) {
  const runs = reports.flatMap(({ testResults }) => testResults)
  const files = [...Map.groupBy(runs, ({ name }) => relative('.', name))].map(([name, own]) => ({
    name,
    seconds: own.reduce((sum, { startTime, endTime }) => sum + (endTime - startTime) / 1000, 0),
    skipped: countSkipped(own),
  }))
  const row = (figure, name) => console.log(`${figure.toFixed(0).padStart(5)}  ${name}`)

  console.log(`\n== the ${SLOWEST_FILES} slowest files, in seconds`)
  const slowest = files.toSorted((one, other) => other.seconds - one.seconds)
  for (const { seconds, name } of slowest.slice(0, SLOWEST_FILES)) row(seconds, name)

  const total = files.reduce((sum, { skipped }) => sum + skipped, 0)
  console.log(`\n== ${total} tests were skipped (test/README.md says what runs them)`)
  const byName = files.toSorted((one, other) => one.name.localeCompare(other.name))
  for (const { skipped, name } of byName) if (skipped > 0) row(skipped, name)
}

const commands = { count, summary }
const [command, ...paths] = process.argv.slice(2)
commands[command](paths.map(readReport))
