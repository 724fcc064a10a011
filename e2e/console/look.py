"""Looks at the console's pages in Chromium, and takes a picture of each: on a desk and on a phone, light and dark.

Usage: look.py URL FOLDER NAME=PAGE...

It fails if a page complains, is wider than its window, does not show by itself what changes, or loses what somebody types. After
"change NODE TEXT" on standard output it waits until the page of that node has the text.
"""

import sys
from collections.abc import Iterator

from playwright.sync_api import Page, sync_playwright


def problems(page: Page, name: str, width: int) -> Iterator[str]:
    if page.evaluate("document.documentElement.scrollWidth") > width:
        yield f"{name} is wider than {width} pixels"
    if name != "login" and page.locator("#live").text_content() != "live":
        yield f"{name} is not kept up to date"


def note_complaints(page: Page, found: list[str]) -> None:
    page.on("console", lambda m: found.append(f"{page.url}: {m.text}"))
    page.on("pageerror", lambda e: found.append(f"{page.url}: {e}"))


def edit(page: Page, url: str) -> Iterator[str]:
    """Types into a form while somebody else changes the node: what was typed stays, and does not replace the other's."""
    page.goto(url + "login?back=./tree?path=/config")
    page.get_by_role("textbox", name="Username").fill("somebody")
    page.get_by_role("textbox", name="Password").fill("secret")
    page.get_by_role("button", name="Log in").click()
    page.locator("#live:visible").wait_for()
    page.get_by_text("Edit data").click()
    text = page.get_by_label("Data", exact=True).first
    text.fill("mine")
    page.get_by_role("heading", name="config").click()  # the focus is elsewhere now
    print("change /config theirs", flush=True)
    page.locator("pre", has_text="theirs").wait_for()
    if text.input_value() != "mine":
        yield f"what was typed became {text.input_value()!r}"
    page.get_by_role("button", name="Save").click()
    page.get_by_role("alert").filter(has_text="version conflict").wait_for()
    if text.input_value() != "mine":
        yield "what was typed is lost"


def main(url: str, folder: str, *pages: str) -> int:
    found: list[str] = []
    with sync_playwright() as p:
        browser = p.chromium.launch(executable_path="/usr/bin/chromium", args=["--no-sandbox"])
        for scheme in ("light", "dark"):
            for width, height in ((1280, 900), (390, 800)):
                page = browser.new_context(viewport={"width": width, "height": height}, color_scheme=scheme).new_page()
                note_complaints(page, found)
                for item in pages:
                    name, _, path = item.partition("=")
                    page.goto(url + path)
                    if name != "login":
                        page.locator("#live:visible").wait_for()
                    found += problems(page, name, width)
                    page.screenshot(path=f"{folder}/{name}-{scheme}-{width}.png")
        page = browser.new_page()
        page.goto(url + "tree?path=/config")
        page.locator("#live:visible").wait_for()
        page.locator("summary").last.click()  # what somebody has opened stays open
        print("change /config changed meanwhile", flush=True)
        page.get_by_text("changed meanwhile").wait_for()
        if not page.get_by_text("czxid").is_visible():
            found.append("what was open is closed after a change")
        page.goto(url + "names")
        for _ in range(3):  # past the link to the content and the name, to the first page
            page.keyboard.press("Tab")
        page.keyboard.press("Enter")
        page.get_by_role("heading", name="Servers", exact=True).wait_for()
        found += edit(page, url)
        browser.close()
    print(*found, sep="\n", file=sys.stderr)
    return bool(found)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
