/**
 * A chat, a provider and hooks for React 18 and later. They are safe in StrictMode, in hot reloads and on a server.
 *
 * @module react
 */
"use client";

export { Chat, type ChatProps } from "./app/chat/chat.js";
export { ConversationList, type ConversationListProps } from "./app/chat/conversation_list.js";
export type { ChatAppearance } from "./app/chat/presenter.js";
export type { ChatWords } from "./app/chat/words.js";
export { ConclaveError } from "./rules/errors.js";
export type * from "./app/conversations/rules/types.js";
export type { LoadState } from "./app/live/rules/load_state.js";
export type { Party } from "./rules/types.js";
export {
  ConclaveProvider,
  type ConclaveProviderProps,
  type ConnectionState,
  useConnection,
  useEndpoint,
} from "./app/react/provider.js";
export { useConversation, type UseConversationOptions, useConversations } from "./app/react/use_conversations.js";
export { type DevicesState, type OwnDevice, useDevices } from "./app/react/use_devices.js";
export { useLive } from "./app/react/use_live.js";
export { type NotificationsOptions, type NotificationsState, useNotifications } from "./app/react/use_notifications.js";
export { type SelectedConversation, useSelectedConversation } from "./app/react/use_selected_conversation.js";
export type * from "./app/conversations/types.js";
