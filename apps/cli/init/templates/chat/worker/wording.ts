// Everything that the assistant says about an order. The page imports this file too, so it may import only types.

import type { ApprovalWording } from "@conclave/client/cloudflare";

/** The reply to a typed "yes" or "no", which does not identify a proposal and so cannot answer one. */
export const PRESS_A_BUTTON = "A typed reply does not count. To answer, press a button on the card.";

export const STATUS_LABELS = {
  approved: "In progress",
  running: "In progress",
  done: "Done",
  failed: "Failed",
  unknown: "Outcome unknown",
  cancelled: "Cancelled",
};

const ASK_AGAIN = "I have done nothing. Please ask again.";
const CHECK_FIRST = "It may have happened, so check before you ask again.";

export const WORDING: ApprovalWording = {
  statuses: STATUS_LABELS,
  question: "Shall I go ahead? A Yes is final.",
  declined: "All right, I will not do it.",
  waiting: "Other orders are ahead of yours. I will start it as soon as I can, and post the outcome here.",
  delayed: "This is taking longer than usual. I will keep trying for up to an hour, and post the outcome here.",
  proposedAgain: "Another message would have put a warning on your receipt, so I have done nothing and must ask again.",
  reasonWithheld: 'You can find the reason under "Your orders".',

  notUser: "I take orders only from users, and cannot tell which user you are.",
  notDirect: "I take orders only in a direct conversation. Please write to me there.",
  unavailable: "I cannot do that.",
  invalidTerms: (issues) =>
    ["I cannot propose that, because a detail is missing or invalid."]
      .concat(issues.map(({ term, message }) => (term ? `${term}: ${message}` : message)))
      .join("\n"),
  misleading: "I cannot propose that, because its wording could be misread. Please put it differently.",

  notProposal: "That does not answer one of my recent proposals, so I have done nothing.",
  answered: "You have already answered that question, and only your first answer counts.",
  replaced: "A newer question has replaced that one, so I have done nothing.",
  expired: `That question is more than a day old. ${ASK_AGAIN}`,
  closed: `That question is no longer open. ${ASK_AGAIN}`,
  changed: `The app has changed since I proposed that. ${ASK_AGAIN}`,
  overtaken: `Your answer was recorded before my question. ${ASK_AGAIN}`,
  tooDistant: `Too much has been said since that question. ${ASK_AGAIN}`,
  tooManyOrders: "You already have 3 orders in progress, so I have done nothing. Ask again when one has finished.",
  busy: "I am too busy to take this order, so I have done nothing. Please ask again later.",

  retired: "A device in this conversation is retired or suspended. I have done nothing. Please ask on another device.",
  unreliable: `The receipt had a warning, so it would not prove your approval. ${ASK_AGAIN}`,
  timedOut: `I could not finish this within an hour. ${ASK_AGAIN}`,
  timedOutWhileRunning: `I could not finish this within an hour. ${CHECK_FIRST}`,
  changedWhileRunning: `The app has changed since you approved this. ${CHECK_FIRST}`,
  restored: `This order was restored from a backup that was made before it finished. ${CHECK_FIRST}`,
};
