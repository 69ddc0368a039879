/** The port through which the audit log reads and writes its files. */
export interface AuditFiles {
  /** False while the last room on the volume must be left to the store. Cheap. Absent: there is always room. */
  readonly hasRoom?: () => boolean;
  /** Lists the files, sorted by name. */
  list(): Promise<readonly { readonly name: string; readonly bytes: number }[]>;
  /** Returns fewer bytes at the end of the file, and none if the file does not exist. */
  read(name: string, offset: number, length: number): Promise<Uint8Array>;
  /** Resolves when the bytes are durable. Offset 0 creates the file. A failed write can be retried. */
  write(name: string, offset: number, bytes: Uint8Array): Promise<void>;
  truncate(name: string, bytes: number): Promise<void>;
  remove(name: string): Promise<void>;
  /** Undefined if entries are stored unencrypted. */
  readonly cipher: AuditCipher | undefined;
}

/** Encrypts entries, which contain user and file names. */
export interface AuditCipher {
  /** It goes with a log that is handed over. */
  readonly key: Uint8Array;
  encrypt(text: Uint8Array): string;
  /** @returns undefined if it was encrypted with another key */
  decrypt(text: string): string | undefined;
}
