extension Rule {
    /// The rules in the order of their numbers.
    package static let all = course + links + messages

    private static let course = [
        Rule(
            1,
            .course,
            "known-peers.json names node-1 and node-3",
            .ownNode,
            hint: "The file has to contain a JSON array of addresses, such as [\"ws://localhost:4001\"]. "
                + "Does your program overwrite the file?",
            NodeCheck.namesKnownPeers
        ),
        Rule(
            2,
            .course,
            "node-1 accepts a connection",
            hint: "Listen on localhost, on the port in the variable PORT. "
                + "Each node gets a different port, so do not hard-code the number.",
            NodeCheck.acceptsFirst
        ),
        Rule(
            3,
            .course,
            "node-2 accepts a connection",
            .mesh,
            needs: [16],
            hint:
                "node-2 runs the same program with another PORT. What in it holds for node-1 only, such as a fixed port?",
            NodeCheck.acceptsSecond
        ),
        Rule(
            4,
            .course,
            "node-3 accepts a connection",
            .mesh,
            needs: [16],
            hint: "node-3 runs the same program with another PORT. What in it holds for node-1 only?",
            NodeCheck.acceptsThird
        ),
        Rule(
            5,
            .course,
            "dials a new address, and sends it a HANDSHAKE",
            hint: "Dial every address in a HANDSHAKE. Send your own HANDSHAKE once the connection is open.",
            NodeCheck.dialsNewAddress
        ),
        Rule(
            6,
            .course,
            "its HANDSHAKE names its own address",
            needs: [5],
            hint: "End the list with your own address, ws://localhost:PORT, so that the others can dial you.",
            NodeCheck.namesItself
        ),
        Rule(
            7,
            .course,
            "its HANDSHAKE names a peer while that peer is connected",
            needs: [5],
            hint:
                "Add an address to the list when its connection opens, and build each HANDSHAKE from the present list.",
            NodeCheck.namesOpenAddress
        ),
        Rule(
            8,
            .course,
            "its HANDSHAKE omits a peer whose connection has closed",
            needs: [5, 16],
            hint: "Remove the address from the list in the close event of its connection.",
            NodeCheck.omitsClosedAddress
        ),
        Rule(
            9,
            .course,
            "all folders hold the same files, apart from .env",
            .mesh,
            needs: [3, 4, 16],
            hint: "Take what differs between nodes, such as the port, from .env, and not from other files.",
            NodeCheck.hasEqualFolders
        ),
        Rule(
            10,
            .course,
            "with three nodes, each node's HANDSHAKE names all three",
            .mesh,
            needs: [3, 4, 5, 6, 7, 16],
            hint: "Dial back whoever sends you a HANDSHAKE, and keep all connections, not only the latest.",
            NodeCheck.namesAllThree
        ),
    ]

    private static let links = [
        Rule(
            11,
            .links,
            "never dials itself",
            needs: [5],
            hint: "Skip your own address wherever you dial: it is in known-peers.json, and in what others send.",
            NodeCheck.neverDialsItself
        ),
        Rule(
            12,
            .links,
            "connects to each address only once, even if peers keep naming that address",
            needs: [5],
            hint: "Remember an address when you begin to dial it, not when the connection opens.",
            NodeCheck.dialsOnce
        ),
        Rule(
            13,
            .links,
            "its HANDSHAKE omits a peer whose connection has broken",
            needs: [5, 8, 16],
            hint: "A peer that crashes says no goodbye. Clean up however a connection ends.",
            NodeCheck.omitsLostAddress
        ),
        Rule(
            14,
            .links,
            "dials a peer again after that peer has restarted",
            needs: [5, 16],
            hint: "Forget an address when its connection ends. Otherwise you never dial it again.",
            NodeCheck.dialsRestartedPeer
        ),
        Rule(
            15,
            .links,
            "rejoins the mesh after its own restart",
            .restart,
            needs: [5],
            hint: "The program finds its folder as the last run has left it. Can it start from that?",
            NodeCheck.joinsAgain
        ),
        Rule(
            16,
            .links,
            "runs while a known peer is down, and joins it later",
            .ownNode,
            hint: "A failed connection to a peer crashes the program, unless the program handles the error. "
                + "Use socket.on('error', …) in JavaScript, or try … except in Python.",
            NodeCheck.runsWithoutPeers
        ),
    ]

    private static let messages = [
        Rule(
            17,
            .messages,
            "survives a TRANSACTION",
            hint:
                "Look at the type of a message before you use its data: that of a TRANSACTION is an object, not a list.",
            NodeCheck.survivesTransaction
        ),
        Rule(
            18,
            .messages,
            "stores a TRANSACTION in transactions.json, once",
            .ownNode,
            needs: [17],
            hint: "Look whether you have a transaction before you store it. Write the whole list, as a JSON array.",
            NodeCheck.storesOnce
        ),
        Rule(
            19,
            .messages,
            "passes a new TRANSACTION to every peer, once",
            needs: [5, 17],
            hint: "Send a new transaction once on each open connection that you have dialled.",
            NodeCheck.passesOn
        ),
        Rule(
            20,
            .messages,
            "does not pass on a TRANSACTION that it already knows",
            needs: [5, 17, 19],
            hint: "If a transaction arrives again, do not pass it on. "
                + "Otherwise two nodes send it to each other for ever.",
            NodeCheck.endsLoops
        ),
        Rule(
            21,
            .messages,
            "survives a message of an unknown type",
            needs: [17],
            hint: "Ignore types that you do not know, in an else or a default branch.",
            NodeCheck.survivesUnknownType
        ),
        Rule(
            22,
            .messages,
            "survives a message that is not JSON",
            hint: "Parsing fails with an exception. Catch it around each message, and go on with the next one.",
            NodeCheck.survivesBrokenJSON
        ),
        Rule(
            23,
            .messages,
            "survives a binary message",
            needs: [22],
            hint: "A binary message arrives as bytes, not as text. Ignore it, or treat it like text that is not "
                + "JSON.",
            NodeCheck.survivesBinary
        ),
        Rule(
            24,
            .messages,
            "survives a message of 1 MB",
            hint: "A WebSocket library reports too long a message as an error of the connection. Handle it.",
            NodeCheck.survivesLongMessage
        ),
        Rule(
            25,
            .messages,
            "survives a peer that vanishes in the middle of a message",
            hint: "A connection can end at any moment. Handle its close and error events, and throw nothing there.",
            NodeCheck.survivesVanishingPeer
        ),
        Rule(
            26,
            .messages,
            "survives a TRANSACTION while it is dialling",
            needs: [5, 17],
            hint:
                "Send only on connections that are open. In JavaScript, send() throws while readyState is CONNECTING.",
            NodeCheck.survivesTransactionWhileDialling
        ),
    ]
}
