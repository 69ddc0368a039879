/** S3 responses must name an owner. QuorumFS has access rules instead of owners, so this fixed name is used. */
import { element, text } from "../http/xml.js";

export const owner = "quorumfs";

export const ownerXml = element("Owner", text("ID", owner), text("DisplayName", owner));

export const initiatorXml = element("Initiator", text("ID", owner), text("DisplayName", owner));
