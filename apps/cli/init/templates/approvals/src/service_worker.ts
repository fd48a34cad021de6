// Runs for a push, also while no tab is open. It shows a request's question, and closes that notification when the request ends.

import { handlePush } from "@conclave/approvals/service-worker";
import { contentText, readContent } from "@conclave/client";
import { handleNotificationClick, handleSubscriptionChange } from "@conclave/client/service-worker";
import type { DescribePost, NotificationClickEvent, PushMessageEvent } from "@conclave/client/service-worker";
import { nameOf } from "./names.ts";

/** TypeScript cannot load the types of a page and of a service worker together. */
declare const self: {
  addEventListener(type: "push" | "pushsubscriptionchange", listener: (event: PushMessageEvent) => void): void;
  addEventListener(type: "notificationclick", listener: (event: NotificationClickEvent) => void): void;
};

const describe: DescribePost = ({ content }, from) => {
  const { text, approval } = readContent(content);
  const body = contentText([{ type: "text", text }]);
  return { title: nameOf(from), body, navigate: approval ? "/#approvals" : "/" };
};

// The options are those of the provider in main.tsx. If that gets a `credential`, pass one here too.
const options = { url: "/conclave" };
self.addEventListener("push", (event) => handlePush(event, options, describe));
self.addEventListener("pushsubscriptionchange", (event) => handleSubscriptionChange(event, options));
self.addEventListener("notificationclick", handleNotificationClick);
