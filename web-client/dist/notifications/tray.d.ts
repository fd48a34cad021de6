/** The notifications of one push. The browsers' rules differ, and all of them are here. Start at `Tray.open`. */
import type { DescribePost, PushMessageEvent } from "../service_worker.js";
type ShownPost = Parameters<DescribePost>[0];
type Describe = (post: ShownPost) => ReturnType<DescribePost>;
export declare class Tray {
  #private;
  private constructor();
  /** Shows the plain notification, unless the browser does so itself or a page is visible. Only this one makes a sound. */
  static open(event: PushMessageEvent): Promise<Tray>;
  /** Follows a click on a notification. */
  static follow(notification: Notification): Promise<void>;
  /** Shows posts in place of the plain notification. `hasOthers` keeps the plain one if there is no post to show. */
  add(posts: readonly ShownPost[], describe: Describe, hasOthers: boolean): Promise<void>;
  /** Closes the plain notification if a post's is showing. A push may come for a post that the previous push has already found. */
  tidy(): Promise<void>;
  /** Ends the browser's subscription. The backend drops the recipient at its next push. */
  unsubscribe(): Promise<void>;
}
export {};
