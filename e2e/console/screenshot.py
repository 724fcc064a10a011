"""Takes screenshots of the overview down to its totals: wide and narrow, light and dark.

Usage: screenshot.py URL DIRECTORY

It fails unless the ensemble is healthy and the graphs show a leader change and update live.
"""

import sys

from playwright.sync_api import sync_playwright


def main(url: str, directory: str) -> None:
    with sync_playwright() as p:
        browser = p.chromium.launch(executable_path="/usr/bin/chromium", args=["--no-sandbox", "--disable-lcd-text"])
        for scheme in ("light", "dark"):
            for width in (1120, 390):
                page = browser.new_page(viewport={"width": width, "height": 800}, color_scheme=scheme)
                page.goto(url)
                page.get_by_role("heading", name="Healthy", exact=True).wait_for()
                page.get_by_text("Leader changes:").wait_for()
                page.locator(".tiles dd").first.filter(has_not_text="\N{EN DASH}").wait_for()  # rates need two polls
                height = page.locator(".tiles").evaluate("e => e.getBoundingClientRect().bottom") + 20
                page.screenshot(
                    path=f"{directory}/graphs-{scheme}-{width}.png",
                    full_page=True,
                    clip={"x": 0, "y": 0, "width": width, "height": height},
                )
                page.close()
        page = browser.new_page()
        page.goto(url)
        drawn = page.locator(".graphs .line").first.get_attribute("d")
        page.locator(f'.graphs .line[d="{drawn}"]').wait_for(state="detached")
        browser.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
