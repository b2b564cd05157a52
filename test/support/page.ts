// Tests of the management page: a broker, and a browser that is logged in there. Whatever a page does, no
// test may end with an error in its console or with a request to anybody but the broker.

import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import type { Browser, Page } from 'playwright-core'
import { afterAll, afterEach, beforeAll, describe, expect } from 'vitest'
import { connectBrowser } from './browser-pool.ts'
import type { Clients } from './clients.ts'
import { HttpApi } from './http-api.ts'
import type { BrokerOptions } from './profiles.ts'
import { CORE_PROFILES, describeBrokers } from './profiles.ts'
import { chromiumPath } from './tools.ts'
import { PATIENCE_MS } from './wait.ts'

const desktop = { width: 1280, height: 800 }
const phone = { width: 320, height: 700 }

const checkedInDark: readonly string[] = ['overview', 'queue', 'queue-growth', 'topology', 'user']

/** Where `check` leaves pictures of the pages; empty: nowhere. */
const pictures = process.env['WARREN_SCREENSHOTS'] ?? ''

export class PageTest {
  /** AMQP clients of the same broker. */
  readonly clients: Clients
  readonly api: HttpApi
  private readonly browser: Browser
  /** One for all tests of a file: a new tab is a new process, which has to compile all scripts again. */
  private tab: Page | undefined
  private complaints: string[] = []

  constructor(clients: Clients, browser: Browser) {
    this.clients = clients
    this.api = new HttpApi(clients.broker)
    this.browser = browser
  }

  get origin(): string {
    const { broker } = this.clients
    return `http://${broker.host}:${broker.portOf('http')}`
  }

  /** The page at an address (`queues/%2F/orders`), for a user whose password is their name. */
  async open(address = '', user = 'guest'): Promise<Page> {
    const { body } = await this.api.logIn(user, user)
    const session = { user: body.user, authorization: `${body.token.type} ${body.token.value}` }
    const value = JSON.stringify(JSON.stringify(session))
    return this.openAs(address, `sessionStorage.setItem('warren.session', ${value})`)
  }

  /** The same for somebody who has not logged in. */
  openLoggedOut(address = ''): Promise<Page> {
    return this.openAs(address, '')
  }

  private async openAs(address: string, script: string): Promise<Page> {
    this.tab ??= await this.newTab()
    await this.leave()
    await this.tab.evaluate(`localStorage.clear(); sessionStorage.clear(); ${script}`)
    await this.tab.goto(`${this.origin}/#/${address}`)
    return this.tab
  }

  /** Goes to another page without a reload, and waits until the one before is gone. */
  async go(page: Page, address: string): Promise<void> {
    await page.evaluate(`new Promise((resolve) => {
      addEventListener('hashchange', () => setTimeout(resolve), { once: true })
      location.hash = ${JSON.stringify(`#/${address}`)}
    })`)
  }

  /** Ends the requests of the page. Its icon is a document of the same origin that runs no script. */
  async leave(): Promise<void> {
    if (this.tab === undefined || this.tab.url().endsWith('.svg')) return
    const [icon] = /assets\/[\w-]+\.svg/.exec(await (await fetch(this.origin)).text()) ?? []
    await this.tab.goto(`${this.origin}/${icon}`)
  }

  private async newTab(): Promise<Page> {
    const page = await this.browser.newPage({
      viewport: desktop,
      colorScheme: 'light',
      reducedMotion: 'reduce',
    })
    page.setDefaultTimeout(PATIENCE_MS)
    page.on('pageerror', (error) => this.complaints.push(String(error)))
    const found = new Set<string>()
    page.on('response', (response) => response.ok() && found.add(response.url()))
    page.on('console', (message) => {
      const { url } = message.location()
      // A full browser looks for an icon of the icon.
      if (url.endsWith('/favicon.ico')) return
      // The page asks again every few seconds, and so may ask for what a test has just deleted.
      if (found.has(url) && message.text().includes('404')) return
      if (message.type() === 'error' || message.type() === 'warning') {
        this.complaints.push(`${message.text()} (${url})`)
      }
    })
    page.on('request', (request) => {
      if (!request.url().startsWith(this.origin) && !request.url().startsWith('data:')) {
        this.complaints.push(`a request to ${request.url()}`)
      }
    })
    return page
  }

  /** Expects an error in the console, such as that of a request that is refused on purpose. */
  expectComplaint(part: string): void {
    const count = this.complaints.length
    this.complaints = this.complaints.filter((text) => !text.includes(part))
    expect(this.complaints.length).toBeLessThan(count)
  }

  /**
   * Looks for what hinders people, on a few pages also in dark colours, and at whether the page fits a phone.
   * It also calls `photograph`.
   */
  async check(page: Page, name: string): Promise<void> {
    await this.photograph(page, name)
    const found = await findingsOf(page, 'light')
    if (checkedInDark.includes(name)) {
      await page.emulateMedia({ colorScheme: 'dark' })
      found.push(...(await findingsOf(page, 'dark')))
      await page.emulateMedia({ colorScheme: 'light' })
    }
    await resize(page, phone)
    const beyond =
      await page.evaluate<number>(`Math.max(...[...document.querySelectorAll('html, main, dialog')]
      .map((element) => element.scrollWidth - element.clientWidth))`)
    if (beyond > 0) found.push(`a phone has to scroll to the side by ${beyond} pixels`)
    await page.setViewportSize(desktop)
    expect.soft(found, name).toEqual([])
  }

  /** Takes pictures called `name`, light, dark and on a phone, if WARREN_SCREENSHOTS says where to. */
  async photograph(page: Page, name: string): Promise<void> {
    if (pictures === '') return
    for (const [look, colorScheme, size] of [
      ['dark', 'dark', desktop],
      ['phone', 'light', phone],
      ['light', 'light', desktop],
    ] as const) {
      await page.emulateMedia({ colorScheme })
      await resize(page, size)
      await page.screenshot({ path: `${pictures}/${name}-${look}.png` })
    }
  }

  async tidy(): Promise<void> {
    const complaints = [...this.complaints]
    await this.leave()
    await this.tab?.unrouteAll({ behavior: 'ignoreErrors' })
    this.complaints = []
    expect(complaints, complaints.join('\n')).toEqual([])
  }
}

/** Charts take their new width in the frame after the one that shows the new size. */
async function resize(page: Page, size: typeof phone): Promise<void> {
  await page.setViewportSize(size)
  await page.evaluate('new Promise((f) => requestAnimationFrame(() => requestAnimationFrame(f)))')
}

/** Rows of a table are alike, and each takes time: a few are enough. */
const lookedAt = JSON.stringify({ exclude: ['tbody tr:nth-child(n + 6)'] })

const axeSource = readFileSync(
  createRequire(import.meta.url).resolve('axe-core/axe.min.js'),
  'utf8',
)

/** Axe's findings that are serious or worse. Its whole report would take long to get out of the browser. */
async function findingsOf(page: Page, colorScheme: 'light' | 'dark'): Promise<string[]> {
  if (await page.evaluate('window.axe === undefined')) await page.evaluate(axeSource)
  // Other colours change nothing but the contrast.
  const rules = colorScheme === 'light' ? '' : "runOnly: ['color-contrast'],"
  return page.evaluate(`
    axe.run(${lookedAt}, {
      ${rules} resultTypes: ['violations'], selectors: false, preload: false,
      rules: Object.fromEntries(axe._audit.rules
        .filter(({ impact }) => impact === 'minor' || impact === 'moderate')
        .map(({ id }) => [id, { enabled: false }])),
    }).then(({ violations }) => violations.map(({ help, nodes }) =>
      '${colorScheme}: ' + help + ': ' + nodes.map(({ html }) => html.slice(0, 200)).join(' | ')))`)
}

/** Tests with a broker and a browser. Skipped where there is no Chromium. */
export function describePage(
  title: string,
  body: (use: () => PageTest) => void,
  options: BrokerOptions = {},
): void {
  if (chromiumPath === undefined) {
    describe.skip(`${title} (there is no Chromium)`, () => body(unused))
    return
  }
  const withHttp = { listen: ['http'], profiles: CORE_PROFILES.slice(0, 1), warrenOnly: true }
  describeBrokers(
    title,
    (clients) => {
      let browser: Browser
      let test: PageTest
      beforeAll(async () => {
        browser = await connectBrowser()
        test = new PageTest(clients(), browser)
      })
      afterEach(() => test.tidy())
      afterAll(() => browser?.close())
      body(() => test)
    },
    { ...withHttp, ...options },
  )
}

function unused(): never {
  throw new Error('skipped')
}
