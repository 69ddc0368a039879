/** S3 gives everything an owner. Here access keys have rules instead, so all of it belongs to the cluster. */
import { element, text } from "../http/xml.js";

export const owner = "quorumfs";

export const ownerXml = element("Owner", text("ID", owner), text("DisplayName", owner));

export const initiatorXml = element("Initiator", text("ID", owner), text("DisplayName", owner));
