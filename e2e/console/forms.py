"""Uses the console's forms in Chromium while other clients, logins and servers interfere.

Usage: forms.py URL PROGRAM SERVER FOLLOWER_PID
"""

import os
import signal
import subprocess
import sys
import unittest
from urllib.parse import quote

from playwright.sync_api import Locator, Page, Route, expect, sync_playwright

URL, PROGRAM, SERVER, FOLLOWER_PID = sys.argv[1:]


def run(*args: str) -> str:
    """Runs a command as the user who logs in."""
    command = [PROGRAM, *args, "--server", SERVER, "--auth", "digest:bob:secret"]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE).stdout.decode().removesuffix("\n")


def log_in(page: Page) -> None:
    page.get_by_label("Username").fill("bob")
    page.get_by_role("textbox", name="Password").fill("secret")
    page.get_by_role("button", name="Log in").click()
    page.get_by_role("button", name="Log out").wait_for()


class Forms(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        playwright = sync_playwright().start()
        cls.addClassCleanup(playwright.stop)
        cls.browser = playwright.chromium.launch(executable_path="/usr/bin/chromium", args=["--no-sandbox"])
        expect.set_options(timeout=30_000)

    def setUp(self) -> None:
        self.path = "/" + self._testMethodName
        self.context = self.browser.new_context(java_script_enabled=not self.path.endswith("without_script"))
        self.addCleanup(self.context.close)
        errors: list[object] = []
        self.context.on("weberror", lambda e: errors.append(e.error))
        self.addCleanup(self.assertEqual, errors, [])
        self.page = self.context.new_page()
        self.page.goto(URL + "login?back=./tree")
        log_in(self.page)

    def visit(self, path: str) -> None:
        self.page.goto(URL + "tree?path=" + quote(path))

    def edit(self, data: str, *flags: str) -> Locator:
        """Creates the test's znode and opens its editor."""
        run("create", self.path, data, *flags)
        self.visit(self.path)
        self.page.get_by_text("Edit data").click()
        return self.page.locator("#edit textarea")

    def edit_secret(self) -> Locator:
        return self.edit("gold", "--acl", "auth::cdrwa")

    def save(self) -> None:
        self.page.get_by_role("button", name="Save").click()

    def expect_saved(self) -> None:
        self.page.wait_for_url("**done=set")

    def expect_alert(self, text: str) -> None:
        expect(self.page.locator("#edit").get_by_role("alert")).to_contain_text(text)

    def test_back(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        self.save()
        self.expect_saved()
        run("set", self.path, "theirs")
        self.page.go_back()
        expect(self.page.locator("#edit [name=version]")).to_have_value("2")
        expect(text).to_have_value("theirs")

    def test_back_without_script(self) -> None:
        self.test_back()

    def test_conflict(self) -> None:
        text = self.edit("")  # the next value adds a section above the form
        text.fill("mine")
        run("set", self.path, "theirs")
        expect(self.page.locator("pre")).to_have_text("theirs")
        self.save()
        self.expect_alert("version conflict")
        expect(text).to_have_value("mine")
        self.page.get_by_role("button", name="Discard changes").first.click()
        expect(text).to_have_value("theirs")
        text.fill("ours")
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), "ours")

    def test_deleted_while_editing(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        run("delete", self.path)
        expect(self.page.locator("h1")).to_contain_text("does not exist")
        expect(text).to_have_value("mine")
        expect(self.page.locator("#delete")).to_have_count(0)

    def test_recreated_while_editing(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        run("delete", self.path)
        run("create", self.path, "theirs")
        expect(self.page.locator("pre")).to_have_text("theirs")
        self.save()
        self.expect_alert("version conflict")
        expect(text).to_have_value("mine")
        self.assertEqual(run("get", self.path), "theirs")

    def test_pending_save(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        held: list[Route] = []
        self.page.route("**/write", lambda route: held.append(route), times=1)
        self.save()
        expect(self.page.get_by_role("status")).to_contain_text("Waiting for the server")
        run("set", self.path, "theirs")  # an update of the page unlocks nothing
        expect(self.page.locator("pre")).to_have_text("theirs")
        for field in (text, self.page.locator("#create textarea"), self.page.get_by_label("Upload a file")):
            expect(field).not_to_be_editable()
        held[0].continue_()
        self.expect_alert("version conflict")
        expect(text).to_be_editable()
        expect(self.page.get_by_role("status")).to_have_count(0)

    def test_text_and_file(self) -> None:
        text = self.edit("old")
        self.page.get_by_label("Upload a file").set_input_files({"name": "f", "mimeType": "", "buffer": b"file"})
        text.fill("mine")
        self.save()
        self.expect_alert("both edited text and a file")
        self.page.get_by_role("button", name="Remove the file").click()
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), "mine")

    def test_double_click(self) -> None:
        self.edit("old")
        self.page.get_by_text("Create a child znode").click()
        self.page.get_by_label("Name").fill("child")
        posts = []
        self.page.on("request", lambda r: r.method == "POST" and posts.append(r))
        self.page.get_by_role("button", name="Create").evaluate("button => { button.click(); button.click(); }")
        self.page.wait_for_url("**done=make")
        self.assertEqual(len(posts), 1)

    def test_login_ends(self) -> None:
        text = self.edit_secret()
        text.fill("mine")
        self.context.request.post(URL + "logout")  # no tab is told, as after a restart
        expect(self.page.locator(".who")).to_contain_text("Log in")
        self.save()
        self.expect_alert("not logged in")
        with self.context.expect_page() as opened:
            self.page.get_by_role("link", name="Log in in a new tab").click()
        log_in(opened.value)
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), "mine")

    def test_login_ends_before_editing(self) -> None:
        self.edit_secret().focus()
        self.context.request.post(URL + "logout")
        expect(self.page.locator("h1")).to_contain_text("Permission denied")
        self.assertNotIn("gold", self.page.content())

    def test_logout_in_another_tab(self) -> None:
        self.edit_secret().fill("more gold")
        other = self.context.new_page()
        other.goto(URL)
        other.get_by_role("button", name="Log out").click()
        expect(self.page.locator("h1")).to_contain_text("Permission denied")
        expect(self.page.locator("textarea")).to_have_count(0)

    def test_server_away(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        self.context.set_offline(True)
        self.save()
        self.expect_alert("did not respond")
        self.context.set_offline(False)
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), "mine")

    def test_leaving_asks(self) -> None:
        text = self.edit("old")
        text.fill("mine")
        self.page.on("dialog", lambda dialog: dialog.dismiss())
        with self.page.expect_event("dialog"):
            self.page.get_by_role("link", name="Locks").click(no_wait_after=True)
        expect(text).to_have_value("mine")

    def test_upload(self) -> None:
        self.edit("old")
        self.page.get_by_label("Upload a file").set_input_files({"name": "f", "mimeType": "", "buffer": b"a\r\nb\nc"})
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), "a\r\nb\nc")

    def test_scripts(self) -> None:
        data = "山田\u3000太郎\n10\u00a0km\nمی\u200cروم\n👩\u200d💻"
        text = self.edit(data)
        self.assertEqual(self.page.locator("pre").text_content(), data)
        text.press("Control+End")
        text.press("!")
        self.save()
        self.expect_saved()
        self.assertEqual(run("get", self.path), data + "!")

    def test_names(self) -> None:
        names = ["a b", "a  b", " a b", "a b ", " ", "山田\u3000太郎"]
        for name in names:
            run("create", "-p", f"{self.path}/{name}/child")
        self.visit(self.path)
        shown = self.page.locator("#children a.path").all_inner_texts()
        self.assertEqual(len({name.strip() for name in shown} - {""}), len(names), shown)
        for name in names:
            self.page.get_by_label("Go to a path").fill(f"{self.path}/{name}")
            with self.page.expect_navigation():
                self.page.get_by_role("button", name="Go").click()
            expect(self.page.locator("#edit [name=path]")).to_have_value(f"{self.path}/{name}")
            self.page.get_by_text("Delete the whole subtree").click()
            self.page.get_by_label("to confirm").fill(self.page.locator("#delete-subtree b").inner_text())
            self.page.get_by_role("button", name="everything below it").click()
            self.page.wait_for_url("**done=deleteall")
        self.assertEqual(run("ls", self.path), "")

    def test_delete_in_steps(self) -> None:
        run("create", "-p", self.path + "/child")
        self.visit(self.path)
        fields = {"do": "deleteall", "path": self.path, "version": "0", "name": self.path[1:], "earlier": "1"}
        fields["czxid"] = self.page.locator("#edit [name=czxid]").input_value()
        inputs = "".join(f'<input type="hidden" name="{name}" value="{value}">' for name, value in fields.items())
        paused = f'<main><form method="post" action="write">{inputs}<button>Continue</button></form></main>'
        self.page.route("**/write", lambda route: route.fulfill(body=paused), times=1)  # a real step takes ten seconds
        self.page.get_by_text("Delete the whole subtree").click()
        self.page.get_by_label("to confirm").fill(fields["name"])
        self.page.get_by_role("button", name="everything below it").click()
        self.page.get_by_role("button", name="Continue").click()
        self.page.wait_for_url("**done=deleteall")

    def test_missing_znode_appears(self) -> None:
        self.visit(self.path)
        run("create", self.path, "here now")
        expect(self.page.locator("pre")).to_have_text("here now")

    def test_long_path(self) -> None:
        path = f"{self.path}/{'x' * 300}"
        run("create", "-p", path + "/child")
        self.page.set_viewport_size({"width": 390, "height": 800})
        for page in ("tree?path={}", "tree?path={}y", "tree?find={}", "history?path={}", "deleted?path={}", ""):
            self.page.goto(URL + page.format(path))
            self.page.locator("details").evaluate_all("all => all.forEach(details => details.open = true)")
            self.assertLessEqual(self.page.evaluate("document.documentElement.scrollWidth"), 390, page)

    def test_own_server_silent(self) -> None:
        self.page.clock.install(time=0)
        self.page.clock.pause_at(3600)
        self.page.route(lambda url: "live=" in url, lambda route: route.abort())
        self.page.goto(URL)
        self.page.clock.run_for(5000)
        expect(self.page.locator("#silent")).to_be_hidden()
        self.page.clock.run_for(2000)
        expect(self.page.locator("#silent")).to_be_visible()

    def test_hung_server(self) -> None:
        self.page.goto(URL)
        expect(self.page.locator(".verdict.good")).to_be_visible()
        os.kill(int(FOLLOWER_PID), signal.SIGSTOP)
        self.addCleanup(os.kill, int(FOLLOWER_PID), signal.SIGCONT)
        expect(self.page.locator("tr.bad")).to_have_count(1)
        expect(self.page.locator(".verdict.good")).to_have_count(0)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], "-v"])
