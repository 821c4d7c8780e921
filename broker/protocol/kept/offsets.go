package kept

// OffsetKeyType is the type of a record in the offsets topic that copies an offset of a kept topic. It is
// far above Kafka's types. The key and the value are those of an offset commit, with the formatted topic ID
// in place of the name.
const OffsetKeyType int16 = 16001
