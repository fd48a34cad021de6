/**
 * Chat components, a provider and hooks for React 18 and later. All of them work in StrictMode, across hot reloads and
 * during server-side rendering.
 *
 * @module react
 */
"use client";

export type { DataCard, DescribeData } from "./react/chat/post/app_cards.js";
export type { PostText } from "./react/chat/post/formatted_text.js";
export { Chat, type ChatProps } from "./react/chat/chat.js";
export { ConversationList, type ConversationListProps } from "./react/chat/conversation_list.js";
export type { ChatAppearance } from "./react/chat/presenter.js";
export { CHAT_LABELS, type ChatLabels } from "./react/chat/labels.js";
export { ConclaveError } from "./rules/errors.js";
export type * from "./conversations/rules/types.js";
export type { LoadState } from "./conversations/rules/load_state.js";
export type { Party } from "./rules/types.js";
export {
  ConclaveProvider,
  type ConclaveProviderProps,
  type ConnectionState,
  useConnection,
  useEndpoint,
} from "./react/provider.js";
export { useConversation, type UseConversationOptions, useConversations } from "./react/use_conversations.js";
export { type DevicesState, type OwnDevice, useDevices } from "./react/use_devices.js";
export { useLive } from "./react/use_live.js";
export { type NotificationsOptions, type NotificationsState, useNotifications } from "./react/use_notifications.js";
export { type SelectedConversation, useSelectedConversation } from "./react/use_selected_conversation.js";
export type * from "./views/types.js";
