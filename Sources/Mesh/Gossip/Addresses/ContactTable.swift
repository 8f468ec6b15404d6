/// The contacts of an address book, by address. A contact keeps its place in memory, so that a change does not copy it.
struct ContactTable: Sendable {
    private var places: [NodeAddress.Key: Int] = [:]
    private var contacts: [Contact?] = []
    private var freePlaces: [Int] = []

    var count: Int { places.count }

    /// All contacts, in no particular order.
    var all: some Sequence<Contact> { contacts.lazy.compactMap(\.self) }

    /// The contact with this address, or nil. To remove a contact, assign nil.
    subscript(key: NodeAddress.Key) -> Contact? {
        // Inlined, so that reading a property does not copy the contact.
        @inline(__always) get {
            if let place = places[key] { contacts[place] } else { nil }
        }
        _modify {
            if let place = places[key] {
                yield &contacts[place]
                if contacts[place] == nil { free(place, of: key) }
            } else {
                var contact: Contact?
                yield &contact
                if let contact { add(contact, at: key) }
            }
        }
    }

    private mutating func add(_ contact: Contact, at key: NodeAddress.Key) {
        if let place = freePlaces.popLast() {
            contacts[place] = contact
            places[key] = place
        } else {
            places[key] = contacts.count
            contacts.append(contact)
        }
    }

    private mutating func free(_ place: Int, of key: NodeAddress.Key) {
        places[key] = nil
        freePlaces.append(place)
    }
}
