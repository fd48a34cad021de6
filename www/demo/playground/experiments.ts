/**
 * The playground's controls, and the text that explains what the visitor sees. All the counts shown come from the
 * members' endpoints.
 */
import { element, setAttribute, setText } from "../../shared/dom.js";
import { actionButton, section } from "../controls.js";
import { showPane } from "../panes.js";
import { memberRow } from "../people.js";
import { formatCount, formatList } from "../format.js";
import { nameFor, ROLE_DETAILS, type Role, ROLES } from "./roles.js";
import { Forgeries } from "./forgery.js";
import type { Playground } from "./playground.js";
import { WRITTEN_UNSEEN } from "./scripts.js";

export class Experiments {
  /** The member list and the experiment controls, displayed in the details pane. */
  readonly panel: readonly HTMLElement[];
  /**
   * A banner that explains the running experiment and has a button to end it. It appears above the message input, so
   * that it is also visible on a phone.
   */
  readonly banner: HTMLElement;
  readonly slowMotion: HTMLElement;
  /** A callback that inserts an explanatory remark after the conversation's latest post. */
  onRemark: ((remark: HTMLElement | string) => void) | undefined;
  readonly #playground: Playground;
  readonly #renderers: (() => void)[] = [];
  /**
   * The members that are catching up. `had` is the member's post count when it came back online, and `target` is the
   * conversation's post count at that time.
   */
  readonly #returning = new Map<Role, { had: number; target: number }>();
  #isBenAlone = false;

  constructor(playground: Playground) {
    this.#playground = playground;
    this.panel = [
      section("Members", element("ul", { class: "members" }, ...ROLES.map((role) => this.#memberRow(role)))),
      this.#controls(),
    ];
    const explanation = this.#bindText(element("p", { role: "status", "data-testid": "explanation" }), () =>
      this.#explanation(),
    );
    const end = this.#button(
      "end-experiment",
      () => (playground.link.isCut ? "Reconnect" : "Bring back"),
      () => this.#end(),
    );
    this.#renderers.push(() => (end.hidden = explanation.textContent === "" || this.#isBenAlone));
    this.banner = element("div", { class: "banner" }, explanation, end);
    const slow = element("input", { type: "checkbox", checked: playground.link.isSlow, "data-testid": "slow-motion" });
    slow.addEventListener("change", () => playground.setLink({ isSlow: slow.checked }));
    this.slowMotion = element("label", { class: "hint" }, slow, "Slow the network down");
    playground.onChange = () => this.#render();
    this.#render();
  }

  #memberRow(role: Role): HTMLElement {
    const state = () => this.#playground.present.get(role)?.state.connection.state ?? "away";
    const status = element("span", { class: "connection hint", "data-testid": `member-${role}` });
    this.#renderers.push(() => setAttribute(status, "data-state", state()));
    return memberRow(
      nameFor(role),
      nameFor("guest"),
      this.#bindText(status, () => `${state()} · ${formatCount(this.#postCount(role), "post")} stored`),
    );
  }

  #controls(): HTMLElement {
    const playground = this.#playground;
    const forgeries = new Forgeries(playground);
    const absences = (["ben", "ada"] as const).map((role) => {
      const label = () =>
        playground.present.has(role)
          ? `Send ${ROLE_DETAILS[role].label} away`
          : `Bring ${ROLE_DETAILS[role].label} back`;
      return this.#button(`away-${role}`, label, () =>
        playground.present.has(role) ? this.#takeOffline(role) : this.#bringOnline(role),
      );
    });
    const cut = this.#button(
      "cut-link",
      () => (playground.link.isCut ? "Reconnect" : "Cut the link"),
      () => this.#setLinkCut(!playground.link.isCut),
    );
    const lies = (
      [
        ["ben", "Forge a post"],
        ["guest", "Forge a signature"],
      ] as const
    ).map(([signer, label]) =>
      this.#button(
        `forge-as-${signer}`,
        () => label,
        async () => {
          if (playground.link.isCut) throw new Error("Ben cannot reach the server either. Reconnect first.");
          this.onRemark?.(await forgeries.forge(signer));
        },
      ),
    );
    return section(
      "Experiments",
      experimentSection(
        "Someone is away",
        "A post needs 3 of the 4 members. Try it with one missing, then with two.",
        absences,
      ),
      experimentSection(
        "You are never online together",
        "Ben writes while the rest of you are offline, and leaves before you return.",
        [
          this.#button(
            "write-unseen",
            () => "Let Ben write and leave",
            () => this.#runOfflineWriter(),
          ),
        ],
      ),
      experimentSection(
        "The server goes down",
        "Other people use this server, so we only cut your link to it. To the members, it looks the same.",
        [cut],
      ),
      experimentSection("Someone lies", "Ben sends a post in your name, through the real server.", lies),
    );
  }

  #explanation(): string {
    if (this.#isBenAlone) return "You are offline. Ben is writing, and will leave before you are back.";
    if (this.#playground.link.isCut)
      return "The link to the server is cut. Write a post anyway: it waits here until you reconnect.";
    const away = this.#offlineRoles().map((role) => ROLE_DETAILS[role].label);
    if (away.length === 0) return "";
    if (away.length === 1)
      return `${formatList(away)} is away. 3 of 4 members are enough, so write a post and it will still be certified.`;
    return `${formatList(away)} are away. 2 of 4 are too few, because two halves could certify different histories.`;
  }

  #requireFirstPost(): void {
    if (ROLES.some((member) => this.#postCount(member) === 0))
      throw new Error("The first post needs all four members. Wait until it is certified.");
  }

  async #runOfflineWriter(): Promise<void> {
    this.#requireFirstPost();
    this.#returning.delete("ben");
    this.#isBenAlone = true;
    await this.#playground.writeWhileOthersOffline("ben", WRITTEN_UNSEEN).finally(() => {
      this.#isBenAlone = false;
      this.#render();
    });
    this.onRemark?.(
      "Ben wrote while you were offline, and has now left. You can read everything he wrote. Posts with a dashed line will be certified when he returns.",
    );
  }

  async #takeOffline(role: Role): Promise<void> {
    this.#requireFirstPost();
    this.#returning.delete(role);
    await this.#playground.closeMember(role);
    this.onRemark?.(`${ROLE_DETAILS[role].label} went away.`);
  }

  async #bringOnline(role: Role): Promise<void> {
    if (this.#returning.has(role)) return;
    this.#returning.set(role, { had: this.#postCount(role), target: this.#postCount("guest") });
    await this.#playground.openMember(role).catch((failure: unknown) => {
      this.#returning.delete(role);
      throw failure;
    });
  }

  #setLinkCut(isCut: boolean): void {
    this.#playground.setLink({ isCut });
    this.onRemark?.(isCut ? "You cut the link to the server." : "The link is back.");
  }

  async #end(): Promise<void> {
    if (this.#playground.link.isCut) this.#setLinkCut(false);
    else await Promise.all(this.#offlineRoles().map((role) => this.#bringOnline(role)));
    this.#render();
  }

  #render(): void {
    for (const render of this.#renderers) render();
    for (const [role, { had, target }] of this.#returning) {
      if (!this.#playground.present.has(role) || this.#postCount(role) < target) continue;
      this.#returning.delete(role);
      this.onRemark?.(
        `${ROLE_DETAILS[role].label} is back${target > had ? `, and has fetched and verified ${formatCount(target - had, "missed post")}` : ""}.`,
      );
    }
  }

  #offlineRoles(): Role[] {
    return ROLES.filter((role) => !this.#playground.present.has(role));
  }

  #postCount(role: Role): number {
    return this.#playground.posts.get(role) ?? 0;
  }

  /** Binds an element's text to `text()`, which is re-evaluated on every render. */
  #bindText(target: HTMLElement, text: () => string): HTMLElement {
    this.#renderers.push(() => setText(target, text()));
    return target;
  }

  /** Creates a button that calls `run` and then switches to the posts pane, where the result is visible. */
  #button(testId: string, label: () => string, run: () => unknown): HTMLElement {
    const button = actionButton("", testId, async () => {
      await run();
      showPane("posts");
    });
    return this.#bindText(button, label);
  }
}

function experimentSection(title: string, text: string, buttons: readonly HTMLElement[]): HTMLElement {
  const controls = element("div", { class: "row" }, ...buttons);
  return element(
    "div",
    { class: "experiment" },
    element("h3", {}, title),
    element("p", { class: "hint" }, text),
    controls,
  );
}
