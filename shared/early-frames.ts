// Frames have a low limit until the client has logged in. The usual reason for exceeding it is a long token, and the
// client only sees its socket close, so the log has to tell the operator what to do.

/** Returns a text to append to the error. */
export function earlyFrameAdvice(
  setting: 'initial_frame_max' | 'stream.initial_frame_max',
): string {
  return `; if the client logs in with a long token, raise ${setting}`
}
